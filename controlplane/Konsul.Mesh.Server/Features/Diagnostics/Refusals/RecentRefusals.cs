using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Diagnostics.Refusals;

/// <summary>
/// The proxies and agents that this server has lately refused, and that therefore cannot report. It holds no secret. Thread-safe.
/// </summary>
/// <remarks>
/// Each degree of proof has room of its own, and each service, node or token a small part of that. So neither strangers nor one member
/// can push out the entries of others.
/// </remarks>
internal sealed class RecentRefusals(TimeProvider time)
{
    private const int MaxPerOwner = 4;
    private const int MaxOfMembers = 128;
    private const int MaxOfOthers = 16;

    /// <summary>A client with the longest backoff may try every other server before this one again.</summary>
    private static readonly TimeSpan Remembered = TimeSpan.FromMinutes(3);

    private readonly Dictionary<(bool IsAgent, string Node, string Address), Entry> _entries = [];

    public IReadOnlyList<RefusedClient> Recent
    {
        get
        {
            lock (_entries)
                return [.. _entries.Values.Where(IsRemembered).Select(WithAges)];
        }
    }

    /// <param name="client">Without ages.</param>
    /// <param name="owner">What its proof is for: a service, a node, a token's accessor ID, or else its address.</param>
    /// <returns>False if the client is remembered already.</returns>
    public bool Add(RefusedClient client, string owner)
    {
        var (key, now) = ((client.IsAgent, $"{client.Node}/{client.Service}", client.Address), time.GetTimestamp());
        lock (_entries)
        {
            var isKnown = _entries.Remove(key, out var earlier) && IsRemembered(earlier);
            _entries[key] = new Entry(client, owner, isKnown ? earlier!.First : now, now);
            Trim(entry => entry.Client.Proof == client.Proof && entry.Owner == owner, MaxPerOwner);
            Trim(entry => entry.Client.Proof == client.Proof, client.Proof == RefusalProof.Member ? MaxOfMembers : MaxOfOthers);
            return !isKnown;
        }
    }

    private void Trim(Func<Entry, bool> belongs, int most)
    {
        var group = _entries.Where(entry => belongs(entry.Value)).ToList();
        if (group.Count > most)
            _entries.Remove(group.MinBy(entry => entry.Value.Last).Key);
    }

    private bool IsRemembered(Entry entry) => time.GetElapsedTime(entry.Last) < Remembered;

    private RefusedClient WithAges(Entry entry) => new(entry.Client)
    {
        FirstAgeMs = (long)time.GetElapsedTime(entry.First).TotalMilliseconds,
        LastAgeMs = (long)time.GetElapsedTime(entry.Last).TotalMilliseconds,
    };

    private sealed record Entry(RefusedClient Client, string Owner, long First, long Last);
}
