using System.Collections.Immutable;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Identity;

namespace Konsul.Mesh.Model.Chains;

/// <summary>Follows redirects, default subsets and failovers from a service to its targets, and adds them to a chain's graph.</summary>
/// <param name="recordProtocol">Called with each service on the way, as all must share one protocol.</param>
internal sealed class TargetResolver(IConfigEntrySet entries, ChainRequest request, ChainGraph graph, Action<string> recordProtocol)
{
    private static readonly TimeSpan DefaultConnectTimeout = TimeSpan.FromSeconds(5);

    /// <param name="target">Before redirects and the default subset.</param>
    /// <param name="asFailover">The target is itself a failover, so its own failovers are ignored.</param>
    public ResolverNode Resolve(ChainTarget target, bool asFailover = false)
    {
        var seen = new List<string>();
        while (true)
        {
            if (target.Peer.Length > 0)
            {
                // The peer resolves its own services.
                var own = entries.SettingsResolver(PeeredName.Of(target.Service, target.Peer));
                return graph.Add(NodeOf(Keep(target, own, null), own));
            }

            recordProtocol(target.Service);
            var known = graph.Nodes.GetValueOrDefault($"resolver:{target.Id}");
            if (known is ResolverNode done && (asFailover || done.FailoverTargets.Length > 0))
            {
                return done;
            }

            var resolver = entries.Resolver(target.Service);
            if (resolver?.Redirect is { } redirect)
            {
                var next = Rewrite(target, redirect.Service, redirect.ServiceSubset, redirect.Datacenter, redirect.Peer);
                if (next.Id != target.Id)
                {
                    seen.Add(target.Id);
                    if (seen.Contains(next.Id))
                    {
                        throw new ChainException($"detected circular resolver redirect: [{string.Join(", ", seen.Append(next.Id))}]");
                    }

                    target = next;
                    continue;
                }
            }

            if (target.ServiceSubset.Length == 0 && resolver is { DefaultSubset.Length: > 0 })
            {
                target = target with { ServiceSubset = resolver.DefaultSubset };
                continue;
            }

            return Resolve(target, resolver, asFailover);
        }
    }

    private ResolverNode Resolve(ChainTarget target, ServiceResolver? resolver, bool asFailover)
    {
        ServiceSubset? subset = null;
        if (target.ServiceSubset.Length > 0 && resolver?.Subsets.TryGetValue(target.ServiceSubset, out subset) is not true)
        {
            throw new ChainException($"service \"{target.Service}\" does not have a subset named \"{target.ServiceSubset}\"");
        }

        RefuseExternal(target, resolver);
        target = Keep(target, resolver, subset);
        var failover = resolver?.Failover.GetValueOrDefault(target.ServiceSubset) ?? resolver?.Failover.GetValueOrDefault("*");
        var node = NodeOf(target, resolver);
        if (asFailover || failover is null)
        {
            return graph.Add(node);
        }

        // Add the node first: a failover may refer back to it.
        graph.Add(node);
        return graph.Add(node with
        {
            FailoverTargets = Failovers(target, failover),
            FailoverPolicy = failover.Policy ?? entries.ProxyDefaults()?.FailoverPolicy,
        });
    }

    private ResolverNode NodeOf(ChainTarget target, ServiceResolver? resolver) => new(target.Id)
    {
        IsDefault = resolver is null,
        ConnectTimeout = ConnectTimeout(resolver),
        RequestTimeout = resolver?.RequestTimeout ?? TimeSpan.Zero,
        LoadBalancer = resolver?.LoadBalancer,
    };

    private ImmutableArray<string> Failovers(ChainTarget target, ResolverFailover failover)
    {
        var ids = new List<string>();
        foreach (var candidate in Candidates(target, failover).Where(c => c.Id != target.Id))
        {
            var id = Resolve(candidate, asFailover: true).Target;
            if (id != target.Id && !ids.Contains(id))
            {
                ids.Add(id);
            }
        }

        return [.. ids];
    }

    private static IEnumerable<ChainTarget> Candidates(ChainTarget target, ResolverFailover failover)
    {
        if (failover.Targets.Length > 0)
            return failover.Targets.Select(t => Rewrite(target, t.Service, t.ServiceSubset, t.Datacenter, t.Peer));
        if (failover.Datacenters.Length > 0)
            return failover.Datacenters.Select(datacenter => Rewrite(target, failover.Service, failover.ServiceSubset, datacenter, ""));
        return [Rewrite(target, failover.Service, failover.ServiceSubset, "", "")];
    }

    /// <summary>A subset is not inherited when the service changes.</summary>
    private static ChainTarget Rewrite(ChainTarget target, string service, string subset, string datacenter, string peer)
    {
        var other = service.Length > 0 && service != target.Service;
        var inheritedSubset = other || peer.Length > 0 ? "" : target.ServiceSubset;
        return target with
        {
            Service = other ? service : target.Service,
            ServiceSubset = subset.Length > 0 ? subset : inheritedSubset,
            Datacenter = datacenter.Length > 0 ? datacenter : target.Datacenter,
            Peer = peer.Length > 0 ? peer : target.Peer,
        };
    }

    /// <summary>Completes a target with its settings, and adds it to the graph.</summary>
    private ChainTarget Keep(ChainTarget target, ServiceResolver? resolver, ServiceSubset? subset)
    {
        var isAtPeer = target.Peer.Length > 0;
        var defaults = isAtPeer ? null : entries.Defaults(target.Service);
        var isExternal = defaults is { ExternalSni.Length: > 0 };
        var name = NameOf(target);
        var meshSni = isAtPeer ? "" : name;
        var kept = target with
        {
            Subset = subset ?? new ServiceSubset(),
            ConnectTimeout = ConnectTimeout(resolver),
            MeshGatewayMode = isExternal ? "" : MeshGatewayMode(defaults),
            IsExternal = isExternal,
            Sni = isExternal ? defaults!.ExternalSni : meshSni,
            Name = name,
        };
        graph.Targets[kept.Id] = kept;
        return kept;
    }

    private string NameOf(ChainTarget target)
    {
        if (target.Peer.Length > 0)
        {
            var service = $"{QualifiedName.NameOf(target.Service)}.{QualifiedName.NamespaceOf(target.Service)}";
            return $"{service}.{target.Peer}.external.{request.TrustDomain}";
        }

        var subset = target.ServiceSubset.Length > 0 ? target.ServiceSubset : null;
        return ServiceSni.ForService(target.Service, target.Datacenter, request.TrustDomain, subset);
    }

    private string MeshGatewayMode(ServiceDefaults? defaults)
    {
        if (request.OverrideMeshGateway.Length > 0)
            return request.OverrideMeshGateway;
        if (defaults?.MeshGateway is { Mode.Length: > 0 } own)
            return own.Mode;
        return entries.ProxyDefaults()?.MeshGateway?.Mode ?? "";
    }

    private void RefuseExternal(ChainTarget target, ServiceResolver? resolver)
    {
        if (resolver is null || entries.Defaults(target.Service) is not { ExternalSni.Length: > 0 })
            return;

        var what = resolver switch
        {
            { Redirect: not null } => "redirects",
            { Subsets.IsEmpty: false } => "subsets",
            { Failover.IsEmpty: false } => "failover",
            _ => null,
        };
        if (what is not null)
        {
            throw new ChainException(
                $"service \"{target.Service}\" has an external SNI set; cannot define {what} for external services");
        }
    }

    private TimeSpan ConnectTimeout(ServiceResolver? resolver)
    {
        if (request.OverrideConnectTimeout > TimeSpan.Zero)
            return request.OverrideConnectTimeout;
        return resolver?.ConnectTimeout > TimeSpan.Zero ? resolver.ConnectTimeout : DefaultConnectTimeout;
    }
}
