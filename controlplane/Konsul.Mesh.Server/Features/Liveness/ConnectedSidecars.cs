using Google.Protobuf;
using Konsul.Mesh.Api.Features.Workloads;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.Wire.V1;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Liveness;

/// <summary>
/// Collects the sidecars that have a stream or a recent heartbeat on any server. An unresponsive server's last report is kept until its
/// sidecars have had time to fail over, so that they are not marked dead with it. Not thread-safe.
/// </summary>
internal sealed class ConnectedSidecars(LocalPresence local, FleetPace pace, IServerPeers peers, TimeProvider time, ILogger log)
{
    /// <summary>Heartbeats leave an unresponsive server well within this time; streams may take longer.</summary>
    private static readonly TimeSpan RememberFor = TimeSpan.FromSeconds(10);

    private readonly Dictionary<(string Server, ulong Run), Report> _reports = [];
    private HashSet<ProxyKey>? _all;
    private uint _fairShare;
    private int _incomplete;

    /// <returns>The same immutable set while nothing changes. Null while a server that may have proxies does not report them.</returns>
    public async Task<IReadOnlySet<ProxyKey>?> CollectAsync(CancellationToken cancellationToken)
    {
        var request = new PresenceRequest { FairShare = _fairShare };
        foreach (var ((_, run), report) in _reports.Where(r => r.Value.Version is not null))
            request.Versions[run] = report.Version!.Value;

        var answers = await peers.CallEachAsync(PeerCallKind.ListConnected, request.ToByteArray(), cancellationToken);
        var updates = answers.Where(a => !a.Response.IsEmpty)
            .ToDictionary(a => a.Server, a => PresenceUpdate.Parser.ParseFrom(a.Response.Span));
        updates[""] = local.Read(request);
        foreach (var (server, update) in updates)
            Apply(server, update);
        Expire(updates);

        // An unresponsive server may still have streams.
        var isCounted = updates.Count > answers.Count;
        _fairShare = isCounted ? (uint)Math.Ceiling(updates.Values.Average(u => u.Streams)) : 0;
        if (peers.ServeWhileUnreachable && answers.FirstOrDefault(a => a.Response.IsEmpty).Server is { } silent)
        {
            if (++_incomplete % 60 == 10)
                log.LogWarning("Proxy liveness is suspended: the gRPC port of server {Server} is unreachable", silent);
            return null;
        }

        _incomplete = 0;
        return _all ??= [.. _reports.Values.SelectMany(r => r.Keys)];
    }

    private void Apply(string server, PresenceUpdate update)
    {
        if (update.Full || !_reports.TryGetValue((server, update.Run), out var report))
            report = _reports[(server, update.Run)] = new Report();
        report.Keys.UnionWith(update.Added.Select(k => new ProxyKey(k.Node, k.Id)));
        report.Keys.ExceptWith(update.Removed.Select(k => new ProxyKey(k.Node, k.Id)));
        (report.Version, report.At) = (update.Version, time.GetTimestamp());
        if (update.Full || update.Added.Count + update.Removed.Count > 0)
            _all = null;
    }

    /// <summary>A server may restart before its proxies have reconnected, so the report of its previous run lasts for the grace.</summary>
    private void Expire(Dictionary<string, PresenceUpdate> updates)
    {
        foreach (var (source, report) in _reports.Where(r => updates.GetValueOrDefault(r.Key.Server)?.Run != r.Key.Run))
        {
            var overdue = time.GetElapsedTime(report.At) - pace.FailoverGrace;
            if (overdue > (updates.ContainsKey(source.Server) ? TimeSpan.Zero : SidecarLiveness.UnseenFor))
            {
                _reports.Remove(source);
                _all = null;
            }
            else if (time.GetElapsedTime(report.At) > RememberFor && report.Keys.RemoveWhere(IsExpiredHeartbeat) > 0)
            {
                (report.Version, _all) = (null, null);
            }

            // A node agent's key has no service ID. Agents do not spread their reconnects, so they get no grace.
            bool IsExpiredHeartbeat(ProxyKey key) => overdue > RememberFor
                ? key.Id.StartsWith(LivenessChecks.AppCheckPrefix, StringComparison.Ordinal)
                : key.Id == LivenessChecks.AppCheckPrefix;
        }
    }

    private sealed class Report
    {
        public HashSet<ProxyKey> Keys { get; } = [];

        /// <summary>Null once the keys differ from every version of the server.</summary>
        public ulong? Version { get; set; }

        public long At { get; set; }
    }
}
