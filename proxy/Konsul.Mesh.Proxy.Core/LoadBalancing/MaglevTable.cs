using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Proxy.Core.LoadBalancing;

/// <summary>
/// Maglev's table (Eisenbud et al., NSDI 2016, section 3.4): endpoints take turns to fill it, each in an order of its own. Shares are more even
/// than on a ring and a look-up is one read; a change moves a few more keys.
/// </summary>
internal sealed class MaglevTable : IHashTable
{
    private readonly int[] _slots;

    /// <param name="keys">A hash of each endpoint's name.</param>
    /// <param name="weights">In the same order.</param>
    public MaglevTable(ReadOnlySpan<ulong> keys, ReadOnlySpan<int> weights)
    {
        var size = HashTableSize.MaglevSlots(keys.Length);
        _slots = new int[size];
        Array.Fill(_slots, -1);
        var greatest = 0;
        foreach (var weight in weights)
        {
            greatest = Math.Max(greatest, weight);
        }

        var next = new long[keys.Length];
        var steps = new long[keys.Length];
        var credit = new long[keys.Length];
        for (var i = 0; i < keys.Length; i++)
        {
            next[i] = (long)(StableHash.Next(keys[i]) % (ulong)size);
            steps[i] = (long)(StableHash.Next(~keys[i]) % (ulong)(size - 1)) + 1;
        }

        for (var filled = 0; filled < size;)
        {
            for (var i = 0; i < keys.Length && filled < size; i++)
            {
                credit[i] += weights[i];
                if (credit[i] < greatest)
                {
                    continue;
                }

                credit[i] -= greatest;
                while (_slots[next[i]] >= 0)
                {
                    next[i] = (next[i] + steps[i]) % size;
                }

                _slots[next[i]] = i;
                filled++;
            }
        }
    }

    public int Find(ulong key) => _slots[key % (ulong)_slots.Length];
}
