using System.Collections.Immutable;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Api.Features.Registration;

/// <summary>Expands an agent service registration into the service, its sidecar and their checks.</summary>
internal static class RegistrationTranslator
{
    public static (ImmutableArray<ServiceInstance> Services, ImmutableArray<HealthCheck> Checks) Translate(
        ServiceRequest body, string node, string requestNamespace = "")
    {
        var ns = NamespaceField.Resolve(body.Namespace, requestNamespace);
        if (body.Checks.Any(c => NamespaceField.Resolve(c.Namespace, ns) != ns))
            throw ApiException.BadRequest("Invalid check: Namespace must be that of the service");
        var service = ServiceTranslator.Translate(body, node, ns);
        var services = ImmutableArray.Create(service);
        var checks = CheckTranslator.OfService(service, body.Checks).ToImmutableArray();
        if (body.Connect.SidecarService is { } sidecarBody)
        {
            var sidecar = SidecarTranslator.Translate(service, sidecarBody, ns);
            services = services.Add(sidecar);
            checks = checks.AddRange(SidecarTranslator.Checks(sidecar, service, sidecarBody));
        }

        return checks.GroupBy(c => c.CheckId).FirstOrDefault(g => g.Count() > 1) is { } twice
            ? throw ApiException.BadRequest($"Invalid check: duplicate CheckID \"{JsonValues.Shown(twice.Key)}\"")
            : ([.. services.Select(s => s.InNamespace(ns))], [.. checks.Select(c => c.InNamespace(ns))]);
    }
}
