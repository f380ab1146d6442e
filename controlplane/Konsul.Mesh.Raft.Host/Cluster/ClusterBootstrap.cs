using System.Collections.Concurrent;
using System.Net;
using System.Text.Json;
using Konsul.Mesh.Log;
using Konsul.Mesh.Raft.Host.Consensus;
using Konsul.Mesh.Raft.Host.Peers;
using Konsul.Mesh.Raft.Host.Peers.Calls;
using Konsul.Mesh.Raft.Host.Peers.Transport;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Raft.Host.Cluster;

/// <summary>
/// Gets a server without a Raft log into a cluster. It polls the join addresses and joins an existing cluster if it finds one. Otherwise,
/// once the expected number of servers propose the same voter set, each bootstraps with it and derives the same cluster ID.
/// </summary>
internal sealed class ClusterBootstrap(ClusterOptions options, PeerTransport transport, ulong self, TimeProvider time, ILogger logger)
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(5);

    /// <summary>How long a server that may bootstrap alone first looks for a cluster among peers that do not respond.</summary>
    private static readonly TimeSpan SearchTime = TimeSpan.FromSeconds(3);
    private volatile BootstrapView _own = new() { Expect = options.BootstrapExpect };
    private readonly ConcurrentDictionary<string, bool> _logged = new();
    private readonly long _started = time.GetTimestamp();

    /// <summary>The bootstrap status served to peers.</summary>
    public BootstrapView Own => _own;

    public async Task<BootstrapView> RunAsync(CancellationToken cancellationToken)
    {
        if (options is { BootstrapExpect: 1, Join.IsEmpty: true })
        {
            return Bootstrapped([self]);
        }

        if (options is { BootstrapExpect: ClusterOptions.JoinOnly, Join.IsEmpty: true })
        {
            throw new LogStoppedException(
                "This server has no data and no cluster to join: set --retry-join, or --raft-bootstrap=true to create one.");
        }

        while (true)
        {
            if (await TryAsync(cancellationToken) is { } found)
            {
                return found;
            }

            await Task.Delay(options.DiscoveryInterval, time, cancellationToken);
        }
    }

    private async Task<BootstrapView?> TryAsync(CancellationToken cancellationToken)
    {
        var addresses = await JoinAddresses.ResolveAsync(options.Join, cancellationToken);
        var responses = await Task.WhenAll(addresses.Select(a => QueryPeerAsync(a, cancellationToken)));
        var servers = responses.OfType<Peer>().DistinctBy(p => p.Node).ToList();
        var seen = new Dictionary<ulong, BootstrapView>();
        foreach (var (node, _, view) in servers)
        {
            if (view is null)
            {
                continue;
            }

            if (view.ClusterId != Guid.Empty)
            {
                if (view.AskerHasEntered)
                {
                    throw new LogStoppedException(
                        $"Server {ServerId.Format(self)} is already a cluster member, but its Raft log is missing. Restore its data "
                        + $"directory, or empty the directory to join as a new server.");
                }

                var cluster = view.Founders.Contains(self)
                    ? Bootstrapped(view.Founders)
                    : await JoinAsync(node, view, cancellationToken);
                if (cluster is not null)
                {
                    return cluster;
                }
            }

            seen[node] = view;
        }

        if (servers.Exists(p => p.HasCluster || p.View is { Founders.IsEmpty: false }))
        {
            // A cluster exists, even if its members are still loading their logs or have no leader.
            return null;
        }

        var isComplete = seen.Count == servers.Count - 1 && servers.Exists(p => p.Node == self) && NamesExactly(servers.Count);
        var (before, circle) = (_own.Circle, BootstrapPolicy.Propose(self, options.BootstrapExpect, seen, isComplete));
        _own = _own with { Circle = circle };
        LogOnce(options.BootstrapExpect > 0
            ? $"Waiting for {options.BootstrapExpect} servers to bootstrap the cluster; found "
                + $"{seen.Values.Count(v => v.Expect == options.BootstrapExpect) + 1}"
            : "Waiting for a cluster to join. To create one, set --raft-bootstrap on one server, or a --bootstrap-expect above 1 on all. "
                + "A server that is to run alone needs no --retry-join");

        // A lone founder announces itself for one round first, so that of two such servers at least one sees the other.
        var mayFound = circle.Length > 1 || (before.SequenceEqual(circle) && (isComplete || time.GetElapsedTime(_started) >= SearchTime));
        return mayFound && BootstrapPolicy.IsAgreed(self, circle, seen) ? Bootstrapped(circle) : null;
    }

    /// <summary>A single host name says nothing about the number of servers: more records may still appear.</summary>
    private bool NamesExactly(int servers) => options.Join.Distinct().Count() == servers
        && (servers > 1 || options.Join[0].Host == "localhost" || IPAddress.TryParse(options.Join[0].Host, out _));

    private BootstrapView Bootstrapped(System.Collections.Immutable.ImmutableArray<ulong> founders) =>
        new() { ClusterId = BootstrapView.ClusterOf(founders), Founders = founders, Expect = options.BootstrapExpect };

    private async Task<Peer?> QueryPeerAsync(PeerAddress address, CancellationToken cancellationToken)
    {
        Peer? peer = null;
        try
        {
            // The handshake records the peer's advertised address. Recording the dialed one too would reset the link at every call.
            var hello = await transport.HelloAsync(address, cancellationToken);
            peer = new Peer(hello.NodeId, hello.Facts.ClusterId != Guid.Empty, null);
            var answer = await transport.CallAsync(
                hello.NodeId, (ushort)CallKind.Bootstrap, ReadOnlyMemory<byte>.Empty, CallTimeout, cancellationToken);
            return peer with { View = BootstrapView.Decode(answer.Span) };
        }
        catch (PeerRefusedException e) when (e.Refusal == PeerRefusal.Self)
        {
            return new Peer(self, HasCluster: false, null);
        }
        catch (PeerRefusedException e) when (e is { Refusal: PeerRefusal.NodeRemoved, IsProven: true })
        {
            throw RemovedServer.Stopped(self, e);
        }
        catch (Exception e) when (e is IOException or JsonException or TimeoutException)
        {
            LogOnce($"Cannot reach {address}, retrying: {e.Message}");
            return peer;
        }
    }

    private async Task<BootstrapView?> JoinAsync(ulong node, BootstrapView cluster, CancellationToken cancellationToken)
    {
        try
        {
            var me = JsonSerializer.SerializeToUtf8Bytes(options.Addresses, BootstrapJson.Default.ServerAddresses);
            await transport.CallAsync(node, (ushort)CallKind.Join, me, CallTimeout, cancellationToken);
            return cluster;
        }
        catch (PeerCallException e) when (e.Error == PeerCallError.Failed)
        {
            throw new LogStoppedException($"The cluster rejected the join request: {e.Message}", e);
        }
        catch (IOException e)
        {
            LogOnce($"Failed to join the cluster, retrying: {e.Message}");
            return null;
        }
    }

    /// <summary>Logs each message once, since polling runs twice a second.</summary>
    private void LogOnce(string what)
    {
        if (_logged.TryAdd(what, true))
        {
            logger.LogInformation("{What}", what);
        }
    }

    private sealed record Peer(ulong Node, bool HasCluster, BootstrapView? View);
}
