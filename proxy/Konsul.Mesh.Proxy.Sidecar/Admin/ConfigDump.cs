using System.Text.Json.Nodes;
using Google.Protobuf;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.Streaming;

namespace Konsul.Mesh.Proxy.Sidecar.Admin;

/// <summary>The active configuration as JSON: an array per resource kind, and the discovery status of each type.</summary>
internal static class ConfigDump
{
    /// <summary>Includes the services that are not loaded, which are decoded one at a time while the page is written.</summary>
    public static ConfigDumpPage Create(ProxySnapshot snapshot, DiscoveryState discovery)
    {
        var unloaded = discovery.Configuration.UnloadedClusters().Where(c => !snapshot.Clusters.ContainsKey(c.Name)).ToList();
        var clusters = unloaded.Concat(snapshot.Clusters.Values.Select(Loaded)).OrderBy(c => c.Name, StringComparer.Ordinal)
            .Select(c => c.Read());
        var tables = new SortedDictionary<string, RouteTableDump>(StringComparer.Ordinal);
        foreach (var (name, read) in unloaded.Where(c => c.Read().RouteTable is not null))
        {
            tables[name] = new RouteTableDump(() => read().RouteTable!, discovery.Configuration.Budget);
        }

        foreach (var (name, table) in snapshot.RouteTables)
        {
            tables[name] = new RouteTableDump(() => table, discovery.Configuration.Budget);
        }

        return new ConfigDumpPage(
            snapshot.Version,
            snapshot.Service,
            Discovery(discovery),
            Of((snapshot.Inbound?.Place ?? snapshot.Gateway?.Place) ?? Place.Unknown),
            Listeners(snapshot),
            (snapshot.Gateway?.Ingress ?? []).Select(Of),
            snapshot.Routes.Values.Concat(discovery.Configuration.UnloadedRoutes).OrderBy(r => r.Host, StringComparer.Ordinal)
                .Select(r => new JsonObject { ["host"] = r.Host, ["cluster"] = r.Cluster }),
            tables,
            clusters.Select(c => Of(c.Cluster, snapshot)),
            clusters.SelectMany(c => c.Endpoints.Select(endpoint => Of(c.Cluster.Name, endpoint))),
            discovery.Intentions?.Intentions.Select(Of) ?? [],
            discovery.Intentions is { } intentions ? Lower(intentions.Default) : "deny",
            snapshot.TrustBundle.TrustDomain.ToString(),
            ExternalCheckDump.Of(snapshot),
            snapshot.TrustBundle.Peers.Select(peer => new JsonObject
            {
                ["name"] = peer.Peer,
                ["trustDomain"] = peer.TrustDomain.ToString(),
                ["roots"] = peer.Roots.Length,
                ["exports"] = new JsonArray([.. snapshot.Exports.Where(e => e.Peer == peer.Peer).Select(e => (JsonNode)e.Sni)]),
            }));

        (string Name, Func<ClusterResources> Read) Loaded(Cluster cluster) =>
            (cluster.Name, () => new(cluster, snapshot.Endpoints.GetValueOrDefault(cluster.Name, []), null));
    }

    private static JsonObject Of(Cluster c, ProxySnapshot snapshot) => new()
    {
        ["name"] = c.Name,
        ["service"] = c.Service,
        ["datacenter"] = c.Datacenter,
        ["protocol"] = Lower(c.Protocol),
        ["sni"] = c.Sni,
        ["identity"] = c.Identity.ToString(),
        ["connectTimeoutMs"] = (long)c.ConnectTimeout.TotalMilliseconds,
        ["balancing"] = ClusterSettings.Of(c.Balancing),
        ["outlierDetection"] = ClusterSettings.Of(c.OutlierDetection),
        ["limits"] = ClusterSettings.Of(c.Limits),
        ["healthCheck"] = c.HealthCheck is { } check ? Redacted(ClusterSettings.Of(check)) : null,
        ["outside"] = c.Outside is { } outside
            ? new JsonObject
            {
                ["caFile"] = outside.CaFile,
                ["certFile"] = outside.CertFile,
                ["sni"] = outside.Sni,
                ["keepHost"] = outside.KeepHost,
            }
            : null,
        ["backendTls"] = c.BackendTls is { } backend
            ? new JsonObject
            {
                ["sni"] = backend.Sni,
                ["systemRoots"] = backend.UsesSystemRoots,
                ["subjectAltNames"] = backend.SubjectAltNames,
                ["certFile"] = backend.CertFile,
            }
            : null,
        ["failover"] = new JsonArray([.. c.Failover.Select(f => (JsonNode)f)]),
        ["loaded"] = snapshot.Clusters.ContainsKey(c.Name),
        ["destination"] =
            (c.Destination ?? snapshot.Inbound?.Capture?.Destinations.FirstOrDefault(r => r.Cluster == c.Name)?.Destination) is { } hosts
                ? new JsonObject { ["addresses"] = new JsonArray([.. hosts.Addresses.Select(a => (JsonNode)a)]), ["port"] = hosts.Port }
                : null,
    };

    private static JsonObject Of(string cluster, Endpoint i) => new()
    {
        ["cluster"] = cluster,
        ["id"] = i.Id,
        ["address"] = i.Address,
        ["port"] = i.Port,
        ["weight"] = i.Weight,
        ["region"] = i.Region,
        ["zone"] = i.Zone,
        ["silent"] = i.IsSilent,
        ["directOnly"] = i.IsDirectOnly,
        ["plaintext"] = i.IsPlaintext,
        ["pod"] = PodEndpointMapping.ToWire(i.Pod) is { } pod ? JsonNode.Parse(JsonFormatter.Default.Format(pod)) : null,
    };

    private static JsonObject Of(Intention i) => new()
    {
        ["id"] = i.Id,
        ["source"] = i.SourceName,
        ["destination"] = i.DestinationName,
        ["action"] = Lower(i.Action),
        ["precedence"] = i.Precedence,
    };

    private static IEnumerable<JsonObject> Listeners(ProxySnapshot snapshot)
    {
        if (snapshot.Inbound is { } inbound)
        {
            var dump = new JsonObject
            {
                ["name"] = ResourceNames.Inbound,
                ["address"] = inbound.Address,
                ["port"] = inbound.Port,
                ["protocol"] = Lower(inbound.Protocol),
                ["cluster"] = "",
                ["localAddress"] = inbound.LocalAddress,
                ["localPort"] = inbound.LocalPort,
            };
            if (inbound.FindsConcurrencyLimit || inbound.ConcurrencyLimit > 0)
            {
                dump["concurrencyLimit"] = inbound.FindsConcurrencyLimit ? "auto" : inbound.ConcurrencyLimit;
                dump["callerPriority"] = new JsonArray([.. inbound.CallerPriority.Select(caller => JsonValue.Create(caller))]);
            }

            yield return dump;
        }

        foreach (var listener in snapshot.Outbound)
        {
            yield return new JsonObject
            {
                ["name"] = listener.Name,
                ["address"] = listener.Address,
                ["port"] = listener.Port,
                ["protocol"] = Lower(listener.Protocol),
                ["cluster"] = listener.Cluster,
            };
        }
    }

    private static JsonObject Of(Place place) => new()
    {
        ["region"] = place.Region,
        ["zone"] = place.Zone,
        ["node"] = place.Node,
        ["zonePercentOfService"] = place.ZoneShare / 10.0,
        ["regionPercentOfService"] = place.RegionShare / 10.0,
    };

    private static JsonObject Of(Model.Snapshots.IngressPort port) => new()
    {
        ["port"] = port.Port,
        ["protocol"] = Lower(port.Protocol),
        ["tls"] = port.Tls is { } tls
            ? new JsonObject
            {
                ["certFile"] = tls.CertFile,
                ["clientCaFile"] = tls.ClientCaFile,
                ["minVersion"] = tls.TlsMinVersion,
                ["maxVersion"] = tls.TlsMaxVersion,
                ["cipherSuites"] = new JsonArray([.. tls.CipherSuites.Select(s => (JsonNode)s)]),
            }
            : null,
        ["listeners"] = Array(port.Listeners.Select(l => new JsonObject
        {
            ["name"] = l.Name,
            ["hostname"] = l.Hostname,
            ["protocol"] = l.IsHttp() ? "http" : l.Protocol,
            ["clientCaFile"] = l.ClientCaFile,
            ["certFiles"] = new JsonArray([.. l.CertFiles.Select(path => (JsonNode)path)]),
        })),
        ["hosts"] = new JsonObject(port.Hosts.Select(h => KeyValuePair.Create(h.Host, (JsonNode?)h.Cluster))),
        ["tokens"] = new JsonObject(port.Hosts.Where(h => h.Permission is not null).Select(h => KeyValuePair.Create(
            h.Host, (JsonNode?)new JsonArray([.. new[] { h.Permission!.Jwt, h.Permission.CommonJwt }.SelectMany(j => j?.Providers ?? []).Select(p => (JsonNode)p.Name)])))),
    };

    private static JsonObject Discovery(DiscoveryState state) => new()
    {
        ["connected"] = state.Connected,
        ["server"] = state.Server,
        ["connectedSince"] = state.ConnectedSince?.ToString("O"),
        ["lastPush"] = state.LastPush?.ToString("O"),
        ["lastError"] = Redacted(state.LastError),
        ["rejected"] = state.Rejected,
        ["fromCache"] = state.FromCache,
        ["revisions"] = new JsonArray([.. state.Configuration.Revisions.Select(name => (JsonNode)name)]),
        ["types"] = Array((state.Types.IsDefault ? [] : state.Types).Select(t => new JsonObject
        {
            ["type"] = ResourceKinds.Label(t.Type),
            ["accepted"] = t.Accepted,
            ["refused"] = t.Refused,
            ["lastRefusal"] = Redacted(t.LastRefusal),
            ["versions"] = new JsonObject(t.Versions.Select(v => KeyValuePair.Create(v.Key, (JsonNode?)v.Value))),
        })),
    };

    /// <summary>For the parts that hold an operator's text. Elsewhere keys are service names, which may look like secret ones.</summary>
    private static JsonNode? Redacted(JsonNode? part)
    {
        Redactor.Redact(part);
        return part;
    }

    private static string? Redacted(string? text) => text is null ? null : Redactor.Redact(text);

    private static JsonArray Array(IEnumerable<JsonObject> items) => new([.. items]);

    private static string Lower<T>(T value)
        where T : struct, Enum => value.ToString().ToLowerInvariant();
}
