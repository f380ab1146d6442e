using System.Net;
using Konsul.Mesh.Discovery.Diagnosis;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Net;
using Konsul.Mesh.State.Queries;

namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>Findings about Destinations and passthrough. Both check and explain report these.</summary>
internal sealed class EgressFindings(MeshFacts facts)
{
    /// <summary>Why a service's Destination, if it has one, does not work for any caller.</summary>
    public IEnumerable<Finding> Entry(string service)
    {
        if (facts.View.Config.Defaults(service) is not { Destination: { } destination } entry) yield break;
        if (!Destinations.Contains(facts.View, service))
            yield return Finding.Warning($"Destination has no effect: {service} is a registered service.", "Give the entry another name.");
        else if (!GatewayLink.GatewaysTo(facts.View, service).Any())
            yield return Finding.Warning($"No terminating gateway links {service}.", "Add it to a terminating-gateway entry.");
        if (destination.Addresses.FirstOrDefault(IsLocal) is { } local) yield return Refused(local) with { Status = Outcome.Warning };
        if (destination.Port == 443 && entry.Protocol.Length == 0 && ConfigEntrySets.IsHttpLike(facts.View.Config.ProtocolOf(service)))
            yield return Finding.Warning($"{service} inherits an HTTP protocol, so TLS clients fail.", "Set its Protocol to tcp.");
    }

    /// <summary>A call to HOST:PORT that matches no Destination that the token may read.</summary>
    public Finding Unmatched(string source, List<ServiceInstance> callers, string host, int port)
    {
        var (routes, authority) = (facts.Resolver.DestinationsOf(source), ExternalHost.Authority(host, port));
        if (!callers.Exists(facts.Resolver.IsTransparent))
            return Finding.Warning($"{source} has no transparent proxy, so the mesh does not see its calls to {authority}.");
        if (DestinationRoute.Find(routes, host, port) is not null) return Finding.Skipped("This token may not read the Destination.");

        const string Fix = "Write a service-defaults entry with this Destination, link it to a terminating gateway and allow the call.";
        var unmatched = $"No linked Destination of {source} has {authority}. Unless it is the address of a meshed service,";
        var result = EgressPolicy.DeniesPassthrough(facts.View.Config, source)
            ? Finding.Error($"{unmatched} the mesh entry denies the call.", Fix)
            : Finding.Warning($"{unmatched} the call passes through without intentions.", Fix);
        return routes.Any(r => r.Destination.Port == port && r.Destination.MayMatchByDns(host))
            ? result with { Status = Outcome.Warning, Details = ["It may match through DNS: explain both the name and its address."] }
            : result;
    }

    /// <summary>What keeps a source from a Destination; null if nothing does, and for other services.</summary>
    /// <param name="path">Null if the source has none.</param>
    /// <param name="host">Null if unknown.</param>
    public Finding? Upstream(string source, List<ServiceInstance> callers, string service, UpstreamPath? path, string? host)
    {
        if (Destinations.Find(facts.View, service) is not { } destination) return null;
        if (!GatewayLink.GatewaysTo(facts.View, service).Any()) return Entry(service).First() with { Status = Outcome.Error };
        if (path is null)
        {
            return !callers.Exists(facts.Resolver.IsTransparent) ? null : Finding.Error(
                $"The Destination {service} does not capture the traffic of {source}, which is in another namespace.",
                $"Add {QualifiedName.NamespaceOf(service)} to TransparentProxy.SharedDestinationNamespaces in the mesh entry.");
        }

        var isCaptured = path.Listener == UpstreamPath.Captured;
        var target = destination.Contains(host) ? host : destination.OnlyHost;
        if (IsLocal(target)) return Refused(target!);
        return isCaptured || destination.OnlyHost is not null || (target is not null && path.Protocol != ServiceProtocol.Tcp)
            ? Entry(service).FirstOrDefault()
            : new Finding(
                path.Protocol == ServiceProtocol.Tcp || host is not null ? Outcome.Error : Outcome.Warning,
                $"{service} has several hosts, so {path.Listener} serves only HTTP requests whose Host is one of them.",
                "Use a transparent proxy, or a Destination with one address.");
    }

    private static bool IsLocal(string? host) =>
        host == "localhost" || (IPAddress.TryParse(host, out var ip) && LocalAddresses.IsScoped(ip));

    private static Finding Refused(string host) =>
        Finding.Error($"Gateways refuse {host}, which is a loopback or link-local address.", "Register it as an external service instead.");
}
