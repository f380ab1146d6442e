using System.Collections.Immutable;
using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Listeners.Ingress;
using Konsul.Mesh.Proxy.Core.Routing;
using GatewayListener = Konsul.Mesh.Model.ConfigEntries.Parts.GatewayListener;

namespace Konsul.Mesh.Proxy.Core.Management;

/// <summary>
/// Compiles a Gateway's ports and the routes attached to them. Unchanged routes are reused, along with their split counters.
/// </summary>
internal sealed class VirtualHostCompiler(FileSecrets files)
{
    private readonly Dictionary<string, CompiledTable> _tables = [];
    private readonly Dictionary<int, IngressModel> _ports = [];
    private ProxySnapshot _snapshot = ProxySnapshot.Empty;
    private ImmutableDictionary<string, RoutedCluster> _clusters = [];

    /// <summary>Kept, because the servers remove it just before a gateway's last port.</summary>
    private RouteTable? _unmatched;

    /// <summary>Starts on a snapshot. One in which only endpoints have changed compiles nothing.</summary>
    public void Use(ProxySnapshot snapshot, ImmutableDictionary<string, RoutedCluster> clusters)
    {
        if (!ReferenceEquals(snapshot.Gateway, _snapshot.Gateway) || snapshot.RouteTables != _snapshot.RouteTables || clusters != _clusters)
        {
            _ports.Clear();
            foreach (var (name, known) in _tables)
            {
                if (!ReferenceEquals(snapshot.RouteTables.GetValueOrDefault(name), known.Source)
                    || !Array.TrueForAll(known.Clusters, c => clusters.GetValueOrDefault(c.Model.Config.Name) == c))
                    _tables.Remove(name);
            }
        }

        (_snapshot, _clusters) = (snapshot, clusters);
    }

    /// <exception cref="NotSupportedException">The snapshot lacks a cluster, or the table for unmatched requests.</exception>
    public IngressModel Compile(IngressPort port) => _ports[port.Port] = _ports.GetValueOrDefault(port.Port) ?? CompileNew(port);

    private IngressModel CompileNew(IngressPort port)
    {
        var (any, own) = (port.Hosts[0], _clusters[port.Hosts[0].Cluster]);
        _unmatched = _snapshot.RouteTables.GetValueOrDefault(any.Cluster) ?? _unmatched ?? throw Missing($"route table {any.Cluster}");
        var unmatched = new RouteTableModel(RulesOf(_unmatched, own));
        var listeners = port.Listeners.DistinctBy(l => l.Hostname).ToDictionary(l => l.Hostname, Compile);
        var services = new Dictionary<string, IngressService>(StringComparer.Ordinal);
        foreach (var host in VirtualHost.Of(port, _snapshot.RouteTables.Values))
            ServiceOf(host);
        return new IngressModel(new HostTable<IngressService>(services), port.Tls is null ? null : IngressTls.Of(port.Tls, null))
        {
            Listeners = [.. listeners.Values],
            BasicAuths = [.. services.Values.SelectMany(service => service.Routes!.BasicAuths).Distinct()],
        };

        IngressService ServiceOf(VirtualHost host) =>
            services[host.Pattern] = services.GetValueOrDefault(host.Pattern) ?? new(own, null, null, null)
            {
                Permissions = any.Permission is { } permission ? RequestPermissions.Of(permission) : null,
                Listener = listeners[host.Listener.Hostname],
                Routes = new(
                    [.. host.Rules.Select(rule => RulesOf(rule.Table, own)[rule.Index])],
                    host.Fallback is { } wider ? ServiceOf(wider).Routes : unmatched),
            };
    }

    private GatewayListenerModel Compile(GatewayListener listener) =>
        new(listener.Name, listener.Port, listener.Hostname, [.. listener.CertFiles.Select(p => files.Certificate(p, p, mayWait: true))])
        {
            IsHttp = listener.IsHttp(),
            RoutesByServerName = listener.Protocol == "tls",
            Clients = listener.ClientCaFile is { Length: > 0 } roots
                ? new(roots, files.Roots(roots, mayWait: true), listener.AllowUnverifiedClients)
                : null,
        };

    private RuleModel[] RulesOf(RouteTable table, RoutedCluster own)
    {
        if (!_tables.TryGetValue(table.Cluster, out var known) || Array.Exists(known.BasicAuths, basicAuth => !basicAuth.IsWatched))
        {
            RoutedCluster[] used = [own, .. table.Clusters.Select(c => _clusters.GetValueOrDefault(c) ?? throw Missing($"cluster {c}"))];
            _tables[table.Cluster] = known = new(table, used, RouteTableCompiler.Compile(table, own, _clusters, files));
        }

        return known.Rules;
    }

    private static NotSupportedException Missing(string resource) => new($"The {resource} is unknown.");

    private sealed record CompiledTable(RouteTable Source, RoutedCluster[] Clusters, RuleModel[] Rules)
    {
        public BasicAuthModel[] BasicAuths { get; } = [.. Rules.Select(rule => rule.Edge?.BasicAuth).OfType<BasicAuthModel>()];
    }
}
