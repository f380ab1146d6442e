using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.Snapshots;

/// <summary>The routes for one host pattern of a gateway's port. Proxies and diagnosis both use it, so they agree.</summary>
public sealed class VirtualHost
{
    private readonly List<RouteTable> _tables = [];

    private VirtualHost(string pattern, GatewayListener listener) => (Pattern, Listener) = (pattern is "" ? "*" : pattern, listener);

    /// <summary>An exact name, "*.domain" or "*".</summary>
    public string Pattern { get; }

    public GatewayListener Listener { get; }

    /// <summary>The next wider host of the same listener, which takes the requests that no rule here matches.</summary>
    public VirtualHost? Fallback { get; private set; }

    /// <summary>In the order in which they are tried.</summary>
    public IEnumerable<(RouteTable Table, int Index)> Rules => _tables
        .OrderBy(table => table.Attachment!.Order, StringComparer.Ordinal).ThenBy(table => table.Cluster, StringComparer.Ordinal)
        .SelectMany(table => Enumerable.Range(0, table.Rules.Length), (table, index) => (Table: table, Index: index))
        .OrderByDescending(rule => rule.Table.Rules[rule.Index].Precedence);

    /// <summary>A name belongs to the most specific listener that covers it, and the routes of other listeners never get it.</summary>
    public static IReadOnlyCollection<VirtualHost> Of(IngressPort port, IEnumerable<RouteTable> tables)
    {
        var listeners = port.Listeners.DistinctBy(l => l.Hostname).ToDictionary(l => l.Hostname);
        var hosts = listeners.Values.ToDictionary(l => l.Hostname, l => new VirtualHost(l.Hostname, l));
        foreach (var table in tables)
        {
            foreach (var listener in listeners.Values.Where(l => table.Attachment?.Listeners.Contains(l.Name) == true))
            {
                var patterns = table.Attachment!.Hostnames.DefaultIfEmpty("").Select(h => HostPatterns.Intersect(h, listener.Hostname));
                foreach (var pattern in patterns.OfType<string>().Distinct())
                {
                    if (HostPatterns.Wider(pattern).Prepend(pattern).First(listeners.ContainsKey) == listener.Hostname)
                        (hosts[pattern] = hosts.GetValueOrDefault(pattern) ?? new(pattern, listener))._tables.Add(table);
                }
            }
        }

        foreach (var (pattern, host) in hosts)
            host.Fallback = pattern == host.Listener.Hostname ? null : hosts[HostPatterns.Wider(pattern).First(hosts.ContainsKey)];
        return hosts.Values;
    }
}
