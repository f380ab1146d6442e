using Konsul.Mesh.Log;
using Konsul.Mesh.Net;
using Konsul.Mesh.Raft.Host.Peers;

namespace Konsul.Mesh.Raft.Host.Cluster;

/// <summary>Keeps the transport's peer addresses current, and detects another server with this server's ID.</summary>
internal sealed class PeerDiscovery(ClusterNode self, ClusterOptions options, IClusterHost host, AddressBook book, TimeProvider time)
{
    private static readonly TimeSpan DuplicateProbeTimeout = TimeSpan.FromSeconds(1);

    /// <summary>Discovery rounds between checks for a duplicate node ID; 10 s by default.</summary>
    private const int DuplicateProbeRounds = 20;

    private readonly Lock _updatingPeers = new();
    private HashSet<ulong> _listed = [];

    /// <summary>Updates peer addresses and removed servers from the replicated state. One call at a time.</summary>
    public void SetAddresses(IEnumerable<(ulong Node, string Address)> servers, IEnumerable<ulong> removed)
    {
        var changed = false;
        HashSet<ulong> listed = [];
        foreach (var (node, text) in servers.Where(s => s.Node != self.NodeId))
        {
            listed.Add(node);
            changed |= PeerAddress.TryParse(text, out var address) && book.Suggest(node, address);
        }

        // The leader may have been replaced and readmitted in entries that this server has yet to get from it.
        var replaced = _listed.Except(listed).Where(node => node != self.OpenLog?.Leader).ToList();
        _listed = listed;
        foreach (var node in removed.Concat(replaced))
        {
            changed |= book.Remove(node);
        }

        if (changed)
        {
            UpdatePeers();
            self.Transport.Recheck();
        }
    }

    /// <summary>
    /// Fails startup if a running server has the same ID, as after copying a data directory: the two could vote twice in a term. Slow peers
    /// are skipped.
    /// </summary>
    public async Task EnsureUniqueIdAsync(CancellationToken cancellationToken)
    {
        using var soon = new Deadline(DuplicateProbeTimeout, time, cancellationToken);
        var twins = await Task.WhenAll(options.Join.Select(address => IsDuplicateAsync(address, soon.Token)));
        cancellationToken.ThrowIfCancellationRequested();
        if (Array.IndexOf(twins, true) is var at and >= 0)
        {
            throw new LogStoppedException(DuplicateIdMessage(options.Join[at]));
        }
    }

    private string DuplicateIdMessage(PeerAddress address) =>
        $"Duplicate node ID {ServerId.Format(self.NodeId)}: another server at {address} uses it. The data directory was copied, or the "
        + $"previous process is still running";

    private async Task<bool> IsDuplicateAsync(PeerAddress address, CancellationToken cancellationToken)
    {
        try
        {
            await self.Transport.HelloAsync(address, cancellationToken);
            return false;
        }
        catch (PeerRefusedException e)
        {
            return e.Refusal == PeerRefusal.DuplicateNodeId;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            return false;
        }
    }

    /// <summary>
    /// Probes all join addresses while there is no leader, since peers may have moved. Otherwise occasionally probes addresses of no known
    /// peer, to find a duplicate of this server that was unreachable at startup.
    /// </summary>
    public async Task DiscoverPeersAsync(Readmission readmission, CancellationToken stopping)
    {
        try
        {
            for (var round = 1; !self.Log.Completion.IsCompleted; round++)
            {
                await Task.Delay(options.DiscoveryInterval, time, stopping);
                var isLeaderless = self.Log.Status.Leader.Length == 0 || readmission.IsDue;
                if (!isLeaderless && round % DuplicateProbeRounds != 0)
                {
                    continue;
                }

                var addresses = await JoinAddresses.ResolveAsync(options.Join, stopping);
                var unknown = addresses.Where(a => isLeaderless || (!book.All.Values.Contains(a) && a.ToString() != self.Addresses.Raft));
                await Task.WhenAll(unknown.Select(address => ProbeAsync(address, stopping)));
                if (readmission.IsDue)
                {
                    await Task.WhenAll(book.All.Keys.Select(peer => readmission.AskAsync(peer, stopping)));
                }
            }
        }
        catch (OperationCanceledException)
        {
            // Shutting down.
        }
    }

    private async Task ProbeAsync(PeerAddress address, CancellationToken stopping)
    {
        try
        {
            // The handshake tells both sides the address that the other advertises.
            await self.Transport.HelloAsync(address, stopping);
        }
        catch (PeerRefusedException e) when (e is { Refusal: PeerRefusal.DuplicateNodeId, IsProven: true })
        {
            self.Log.Fence(DuplicateIdMessage(address));
        }
        catch (IOException)
        {
            // Unreachable or not in this cluster; retry next round.
        }
    }

    /// <summary>Under a lock, so that concurrent handshakes cannot leave the transport with the older of two lists.</summary>
    public void UpdatePeers()
    {
        lock (_updatingPeers)
        {
            self.Transport.SetPeers(book.All);
        }
    }

    public void RecordPeer(ulong node, PeerAddress address)
    {
        if (node != self.NodeId && !host.IsRemoved(node) && book.Update(node, address))
        {
            UpdatePeers();
        }
    }
}
