using Konsul.Mesh.Log;
using Konsul.Mesh.Net;
using Konsul.Mesh.Raft.Core;
using Konsul.Mesh.Raft.Host.Consensus;
using Konsul.Mesh.Raft.Host.Peers;
using Konsul.Mesh.Raft.Host.Peers.Network;
using Konsul.Mesh.Raft.Host.Storage;
using Konsul.Mesh.Raft.Membership;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Raft.Host.Cluster;

/// <summary>
/// Recovers from a permanent loss of quorum by making a stopped server the only member of its cluster. Everything in its log counts as
/// committed; entries that only the lost servers had are gone. It appends ordinary configuration changes, so nothing is rewritten.
/// </summary>
public sealed class QuorumRecovery : IDisposable
{
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(2);
    private readonly RaftStorage _storage;
    private readonly RaftNode _node;
    private readonly IReadOnlyDictionary<ulong, PeerAddress> _addresses;
    private readonly TimeProvider _time;
    private ConfState _members;

    private QuorumRecovery(RaftStorage storage, IReadOnlyDictionary<ulong, PeerAddress> addresses, TimeProvider time)
    {
        (_storage, _addresses, _time, _members) = (storage, addresses, time, storage.Members);
        _node = new RaftNode(new RaftOptions
        {
            Id = Self,
            Storage = storage,
            Jitter = new SeededJitter(1),
            Applied = storage.Snapshot.Index,
            AsyncStorageWrites = true,
            ReadEpoch = 1,
        });
        ReadMembers();
    }

    public ulong Self => _storage.Identity.NodeId;

    /// <summary>The term of the last entry: of two survivors the one with the higher term has the newer log, then the one with the higher index.</summary>
    public ulong LastTerm => _storage.TryGetTerm(LastIndex, out var term) == LogRead.Ok ? term : 0;

    public ulong LastIndex => _storage.LastIndex;

    /// <summary>The servers to remove, with their last known addresses.</summary>
    public IReadOnlyList<(ulong Id, PeerAddress? Address)> Others =>
        [.. AllOf(_members).Where(id => id != Self).Select(id => (id, _addresses.TryGetValue(id, out var address) ? address : (PeerAddress?)null))];

    /// <summary>Opens the data directory, making only the repairs of a normal startup.</summary>
    /// <exception cref="ConsensusRefusedException">There is nothing to recover.</exception>
    /// <exception cref="LogDamagedException">The data directory is corrupt.</exception>
    /// <exception cref="IOException">The server runs, or the disk fails.</exception>
    public static QuorumRecovery Open(string directory, TimeProvider time, ILogger logger)
    {
        if (RaftStorage.ReadIdentity(directory) is null)
        {
            throw new ConsensusRefusedException($"{directory} contains no Raft log: this server has never joined a cluster");
        }

        var lost = new QuorumRecovery(
            RaftStorage.Open(new RaftStorageOptions { Directory = directory }, time, logger), new AddressBook(directory + ".peers").All, time);
        var why = !AllOf(lost._members).Contains(lost.Self) ? "this server was removed from its cluster, so its data is out of date"
            : lost.Others.Count == 0 ? "this server is already the only member of its cluster; start it normally"
            : null;
        if (why is null)
        {
            return lost;
        }

        lost.Dispose();
        throw new ConsensusRefusedException(why);
    }

    /// <summary>Returns the peer addresses that still accept connections.</summary>
    /// <param name="also">Addresses to probe in addition to the last known ones.</param>
    public async Task<IReadOnlyList<PeerAddress>> FindReachableAsync(IEnumerable<PeerAddress> also, CancellationToken cancellationToken)
    {
        var asked = Others.Select(o => o.Address).OfType<PeerAddress>().Union(also).ToList();
        var answers = await Task.WhenAll(asked.Select(address => IsReachableAsync(address, cancellationToken)));
        return [.. asked.Where((_, i) => answers[i])];
    }

    /// <summary>Atomic, and durable on return.</summary>
    /// <param name="forget">Builds the command that records a server's permanent removal.</param>
    public void ForceSingleMember(Func<ulong, ReadOnlyMemory<byte>> forget)
    {
        ArgumentNullException.ThrowIfNull(forget);
        var (others, entries, term) = (Others, new List<Entry>(), _storage.HardState.Term + 1);
        foreach (var change in Changes())
        {
            var entry = change.ToEntry(term, LastIndex + (ulong)entries.Count + 1);
            _members = _node.ApplyConfChange(change, entry.Index);
            entries.Add(entry);
        }

        foreach (var (id, _) in others)
        {
            var number = (ulong)entries.Count + 1;
            entries.Add(new Entry(term, LastIndex + number, EntryType.Normal, CommandHeader.Wrap(new CommandHeader(0, number), forget(id).Span)));
        }

        _storage.Append(entries.ToArray(), new HardState(term, Self, entries[^1].Index));
    }

    public void Dispose() => _storage.Dispose();

    /// <summary>Changes one server at a time: without a quorum, a joint configuration could never be left.</summary>
    private IEnumerable<ConfChange> Changes()
    {
        if (_members.IsJoint)
        {
            yield return ConfChange.LeaveJoint;
        }

        if (!_members.Voters.Contains(Self))
        {
            yield return ConfChange.Of(ConfChangeType.AddVoter, Self);
        }

        foreach (var id in AllOf(_members).Where(id => id != Self).ToList())
        {
            yield return ConfChange.Of(ConfChangeType.Remove, id);
        }
    }

    /// <summary>Reads the configuration at the end of the log, since all entries will be treated as committed.</summary>
    private void ReadMembers()
    {
        var entries = new List<Entry>();
        for (var next = Math.Max(_storage.Snapshot.Index + 1, _storage.FirstIndex); next <= LastIndex; next += (ulong)entries.Count)
        {
            entries.Clear();
            _storage.TryGetEntries(next, LastIndex + 1, 1 << 20, entries);
            foreach (var entry in entries.Where(e => e.Type != EntryType.Normal))
            {
                _members = ConfChange.TryDecode(entry.Type, entry.Data, out var change)
                    ? _node.ApplyConfChange(change, entry.Index)
                    : throw new LogStoppedException(
                        $"Entry {entry.Index} has an unsupported format: a newer version wrote it. Upgrade this server.");
            }
        }
    }

    private async Task<bool> IsReachableAsync(PeerAddress address, CancellationToken cancellationToken)
    {
        using var soon = new Deadline(ProbeTimeout, _time, cancellationToken);
        try
        {
            using var connection = await new SocketPeerNetwork().ConnectAsync(address, soon.Token);
            return true;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return false;
        }
    }

    private static IEnumerable<ulong> AllOf(ConfState members) =>
        members.Voters.Union(members.VotersOutgoing).Union(members.Learners).Union(members.LearnersNext).Order();
}
