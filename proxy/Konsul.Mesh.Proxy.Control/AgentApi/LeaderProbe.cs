using System.Runtime.CompilerServices;

namespace Konsul.Mesh.Proxy.Control.AgentApi;

/// <summary>Asks a server whether it has a leader. All queries that wait on a link share one probe per interval. Thread-safe.</summary>
internal sealed class LeaderProbe(ServerPool servers, TimeProvider time)
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private readonly ConditionalWeakTable<ServerLink, Probe> _latest = [];

    public Task<bool> HasLeaderAsync(ServerLink link)
    {
        lock (_latest)
        {
            if (!_latest.TryGetValue(link, out var probe) || time.GetElapsedTime(probe.Sent) >= Interval * 0.9)
                _latest.AddOrUpdate(link, probe = new Probe(time.GetTimestamp(), SendAsync(link)));
            return probe.HasLeader;
        }
    }

    private async Task<bool> SendAsync(ServerLink link)
    {
        using var timeout = new CancellationTokenSource(ServerLink.SilenceTimeout, servers.TransportTime);
        try
        {
            return await link.HasLeaderAsync(timeout.Token);
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            // The lock holder's session renewals must move too.
            servers.Avoid(link.Address);
            return false;
        }
    }

    private sealed record Probe(long Sent, Task<bool> HasLeader);
}
