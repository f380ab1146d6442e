using Konsul.Mesh.Discovery.Diagnosis;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>Whether the proxies of a service can run its authorization checks. What an authorizer decides is unknown.</summary>
internal sealed class ExternalCheckFindings(MeshFacts facts)
{
    /// <summary>The problems that <c>check</c> reports about an entry.</summary>
    public IEnumerable<Finding> Of(ConfigEntry entry) =>
        (entry switch
        {
            _ when ExternalCheckReader.Of(entry).Count == 0 => [],
            ServiceDefaults => [entry.Name],
            _ => facts.View.Catalog.AllInstances.Where(i => i.Kind is ServiceKind.ConnectProxy or ServiceKind.IngressGateway)
                .Select(MeshFacts.ServiceOf).Distinct(),
        }).SelectMany(service => Of(service, isHttp: true)).Where(f => f.Status is Outcome.Warning or Outcome.Error)
        .DistinctBy(f => f.Message);

    /// <summary>The problems of the authorizers that a gateway asks for some of its hosts or routes.</summary>
    public IEnumerable<Finding> OfRoutes(string gateway, IEnumerable<RouteAuthorizer> authorizers) => authorizers
        .DistinctBy(authorizer => authorizer.Service)
        .Select(authorizer => Problem($"A route's authorization at {gateway}", ExternalCheck.Of(authorizer), facts.ReceiversOf(gateway)))
        .OfType<Finding>();

    /// <summary>The same for a Gateway's rule, whose authorizer is a backend like any other and needs no sidecar.</summary>
    public IEnumerable<Finding> OfAttachedRule(ServiceInstance gateway, RouteAuthorizer authorizer)
    {
        var backend = facts.Resolver.Routes(gateway).Backends.FirstOrDefault(path => path.Service == authorizer.Service);
        var name = $"A route's authorization at {gateway.Name}";
        return Problem(name, ExternalCheck.Of(authorizer), facts.ReceiversOf(gateway.Name), backend) is { } problem ? [problem] : [];
    }

    /// <param name="service">A destination or an ingress gateway.</param>
    /// <param name="refused">The calls of the last minute that ended with the flag UAEX.</param>
    public IEnumerable<Finding> Of(string service, bool isHttp, double refused = 0)
    {
        var (config, proxies) = (facts.View.Config, facts.ReceiversOf(service));
        var isIngress = proxies.Exists(p => p.Kind == ServiceKind.IngressGateway);
        var checks = isIngress ? ExternalChecks.OfIngress(config, service) : ExternalChecks.OfService(config, service);
        if (checks.Count == 0 || !facts.Sees.Service(service))
            return [];

        var (name, hasOwn) = ($"The external authorization of {service}", checks.Any(c => !c.IsMeshWide));
        if (facts.Aliases.IsAlias(service) || facts.ProxiesOf(service).Exists(p => p.Kind == ServiceKind.MeshGateway))
        {
            const string Fix = "Set it in the service-defaults entry of the identity that receives the requests.";
            return hasOwn ? [Finding.Warning($"{name} does not apply, because no sidecar has that identity.", Fix)] : [];
        }

        if (!isHttp)
            return [Finding.Error($"{name} denies TCP.", "Use an HTTP protocol, or remove the extension.")];
        if (hasOwn && proxies.Exists(p => p.Kind == ServiceKind.TerminatingGateway))
            return [Finding.Error($"{name} denies every request through a terminating gateway.", "Set the check in proxy-defaults.")];

        return checks.Select(check => Problem(name, check, proxies) ?? (refused == 0
            ? Finding.Ok($"{name} asks {Target(check)}, which may deny the request.")
            : Finding.Warning(
                $"{name} asks {Target(check)}. Checks refused {refused:0} calls in the last minute.",
                $"Read the logs of the authorizer and of the proxies of {service}.")));
    }

    private string Target(ExternalCheck check) => check.Uri is not null || facts.Sees.Service(check.Service) ? check.Target : "a service";

    /// <param name="path">The way to the authorizer; null for that of a sidecar.</param>
    private Finding? Problem(string name, ExternalCheck check, List<ServiceInstance> proxies, UpstreamPath? path = null)
    {
        if (check.Error is { } error)
            return Finding.Error($"{name} is invalid and denies every request: {error.Message}.", "Correct or remove the extension.");
        path ??= check.Uri is null ? facts.Resolver.Default(check.Service) : null;
        if (path is null || !path.Clusters.All(c => facts.Sees.Service(c.Service) && c.IsIn(facts.Datacenter)))
            return null;

        var paths = new PathFindings(facts);
        foreach (var share in path.Rules[^1].Shares.Where(s => s.Parts > 0))
        {
            if (paths.Endpoints(path, share.Cluster, proxies) is { Status: Outcome.Error } down)
            {
                var (status, mode) = check.FailureModeAllow ? (Outcome.Warning, "open") : (Outcome.Error, "closed");
                return down with { Status = status, Message = $"{name} fails {mode}. {down.Message}" };
            }

            if (facts.Resolver.Decide(check.Service, path.Clusters[0]).Any(
                to => ExternalChecks.OfService(facts.View.Config, to.Destination).Any(c => c.Service == check.Service)))
            {
                return Finding.Error(
                    $"{name} never ends, because the pods of {check.Service} have an identity that is checked too.",
                    "Give them a service account with the name of their Service.");
            }

            var denials =
                from caller in proxies.Select(MeshFacts.ServiceOf).Distinct().Where(facts.Sees.Service)
                from to in facts.Resolver.Decide(caller, paths.Serving(path, share.Cluster) ?? path.Clusters[0])
                where to.Decision is { Allowed: false, Permissions: null } && facts.Sees.IntentionsOf(to.Destination)
                select Finding.Error(
                    $"{name} fails closed, because intentions deny {caller} => {to.Destination}.",
                    $"{facts.HowToAllow(caller, to.Destination)}.");
            if (denials.FirstOrDefault() is { } denial)
                return denial;
        }

        return null;
    }
}
