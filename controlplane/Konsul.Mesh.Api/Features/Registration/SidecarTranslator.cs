using System.Globalization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;

namespace Konsul.Mesh.Api.Features.Registration;

/// <summary>Expands <c>Connect.SidecarService</c> into a registration that inherits from the service, with default checks.</summary>
public static class SidecarTranslator
{
    private static readonly TimeSpan TcpInterval = TimeSpan.FromSeconds(10);

    public static string IdOf(string serviceId) => $"{serviceId}-sidecar-proxy";

    /// <param name="body">The sidecar definition, usually empty.</param>
    /// <param name="ns">The service's namespace.</param>
    /// <returns>The port is 0 if unspecified: the state machine assigns one or keeps the existing one.</returns>
    public static ServiceInstance Translate(ServiceInstance service, ServiceRequest body, string ns)
    {
        if (service.Kind != ServiceKind.Typical)
            throw ApiException.BadRequest("Invalid SidecarService: a proxy cannot have a sidecar");
        if (body.Connect.SidecarService is not null)
            throw ApiException.BadRequest("Invalid SidecarService: a sidecar cannot have a sidecar of its own");
        if (body.Id.Length > 0 && body.Id != IdOf(service.Id))
            throw ApiException.BadRequest($"Invalid SidecarService: ID must be \"{IdOf(service.Id)}\"");
        if (body.Kind is not (ServiceKind.Typical or ServiceKind.ConnectProxy))
            throw ApiException.BadRequest("Invalid SidecarService: Kind must be \"connect-proxy\"");
        if (NamespaceField.Resolve(body.Namespace, ns) != ns)
            throw ApiException.BadRequest("Invalid SidecarService: Namespace must be that of the service");
        if (ns.Length > 0 && body.Name.Length > 0 && Names.CheckName(body.Name) is { } reason)
            throw ApiException.BadRequest($"Invalid SidecarService: Name {reason}");
        ServiceTranslator.CheckAddress("Connect.SidecarService.Address", body.Address);

        return new ServiceInstance
        {
            Node = service.Node,
            Id = IdOf(service.Id),
            Name = body.Name.Length > 0 ? body.Name : $"{service.Name}-sidecar-proxy",
            Kind = ServiceKind.ConnectProxy,
            Tags = body.Tags ?? service.Tags,
            Meta = body.Meta ?? service.Meta,
            Address = body.Address.Length > 0 ? body.Address : service.Address,
            Port = body.Port,
            TaggedAddresses = body.TaggedAddresses,
            PassingWeight = body.Weights.Passing,
            WarningWeight = body.Weights.Warning,
            EnableTagOverride = body.EnableTagOverride,
            Locality = body.Locality ?? service.Locality,
            Proxy = ServiceTranslator.Registration(body.Proxy, service.Name, service.Id, service.Port, ns),
        };
    }

    /// <summary>A service's id and, if it has one, its sidecar's: the two go together.</summary>
    public static IEnumerable<string> WithSidecar(CatalogView catalog, string node, string serviceId)
    {
        yield return serviceId;
        var sidecar = catalog.Instance(node, IdOf(serviceId));
        if (sidecar is { Kind: ServiceKind.ConnectProxy, Proxy: { } proxy } && proxy.DestinationServiceId == serviceId
            && (catalog.Instance(node, serviceId) ?? sidecar).Namespace == sidecar.Namespace)
        {
            yield return sidecar.Id;
        }
    }

    /// <summary>
    /// The default checks are TCP on the sidecar's port every 10 s and an alias of the service. "Checks" as an empty list leaves the alias
    /// only, for a sidecar that reports by itself; a list of checks replaces both, as in Consul.
    /// </summary>
    public static IEnumerable<HealthCheck> Checks(ServiceInstance sidecar, ServiceInstance service, ServiceRequest body)
    {
        if (body.Checks.Length > 0)
            return CheckTranslator.OfService(sidecar, body.Checks);

        var alias = Default(sidecar, 2, $"Connect Sidecar Aliasing {service.Id}", CheckKind.Alias, new CheckDefinition { AliasService = service.Id });
        if (body.HasChecks)
            return [alias];

        // Port 0 stands for the port that the state machine allots.
        var host = sidecar.Address.Length > 0 ? sidecar.Address : "127.0.0.1";
        var target = string.Create(CultureInfo.InvariantCulture, $"{(host.Contains(':', StringComparison.Ordinal) ? $"[{host}]" : host)}:{sidecar.Port}");
        var tcp = Default(sidecar, 1, "Connect Sidecar Listening", CheckKind.Tcp, new CheckDefinition { Tcp = target, Interval = TcpInterval });
        return [tcp, alias];
    }

    private static HealthCheck Default(ServiceInstance sidecar, int ordinal, string name, string type, CheckDefinition definition) => new()
    {
        Node = sidecar.Node,
        CheckId = string.Create(CultureInfo.InvariantCulture, $"service:{sidecar.Id}:{ordinal}"),
        Name = name,
        Type = type,
        ServiceId = sidecar.Id,
        ServiceName = sidecar.Name,
        ServiceTags = sidecar.Tags,
        Definition = definition,
    };
}
