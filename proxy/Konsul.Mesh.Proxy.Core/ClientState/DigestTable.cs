using System.Runtime.InteropServices;

namespace Konsul.Mesh.Proxy.Core.ClientState;

/// <summary>A table of structs by digest, with no object per entry, that grows, shrinks and is swept in parts. Not thread-safe.</summary>
/// <remarks>
/// The entries are spread over several dictionaries, so that no step copies or visits them all. Their places come from the runtime's
/// string hash (Marvin), which is keyed with a secret of the process, so clients cannot choose digests that crowd one place. A dictionary
/// grows by less than its usual doubling and is trimmed when half empty, which keeps an entry's cost below twice its size.
/// </remarks>
/// <typeparam name="TDigest">Without padding, because its bytes are hashed.</typeparam>
internal sealed class DigestTable<TDigest, TValue>
    where TDigest : unmanaged, IEquatable<TDigest>
    where TValue : struct
{
    public const int Parts = 32;

    private Dictionary<TDigest, TValue>?[]? _parts;
    private int _nextSwept;

    public int Count { get; private set; }

    public IEnumerable<KeyValuePair<TDigest, TValue>> Entries => (_parts ?? []).SelectMany(part => part ?? []);

    public IEnumerable<TDigest> Digests => Entries.Select(entry => entry.Key);

    public bool TryGetValue(TDigest digest, out TValue value)
    {
        value = default;
        return _parts?[PartOf(digest)]?.TryGetValue(digest, out value) == true;
    }

    public void Set(TDigest digest, TValue value)
    {
        _parts ??= new Dictionary<TDigest, TValue>?[Parts];
        var part = _parts[PartOf(digest)] ??= new(KeyedHash.Instance);
        var before = part.Count;
        if (before == part.Capacity)
        {
            part.EnsureCapacity(before + (before / 4) + 1);
        }

        part[digest] = value;
        Count += part.Count - before;
    }

    public bool Remove(TDigest digest, out TValue value)
    {
        value = default;
        var isRemoved = _parts?[PartOf(digest)]?.Remove(digest, out value) == true;
        Count -= isRemoved ? 1 : 0;
        return isRemoved;
    }

    /// <summary>Removes the entries that match, from one part after another. The next call goes on where this one ends.</summary>
    /// <param name="visits">It ends with the part that brings the visited entries to this number, or after all parts.</param>
    /// <returns>How many it has removed.</returns>
    public int Sweep(int visits, Func<TValue, bool> matches)
    {
        var before = Count;
        for (var swept = 0; _parts is not null && swept < Parts && visits > 0; swept++)
        {
            _nextSwept = (_nextSwept + 1) % Parts;
            if (_parts[_nextSwept] is { } part)
            {
                visits -= part.Count;
                Sweep(part, matches);
            }
        }

        _parts = Count == 0 ? null : _parts;
        return before - Count;
    }

    public void Clear() => (_parts, Count) = (null, 0);

    private static int PartOf(TDigest digest) => (int)((uint)KeyedHash.Instance.GetHashCode(digest) % Parts);

    private void Sweep(Dictionary<TDigest, TValue> part, Func<TValue, bool> matches)
    {
        foreach (var (digest, value) in part)
        {
            if (matches(value))
            {
                part.Remove(digest);
                Count--;
            }
        }

        if (part.Count < part.Capacity / 2)
        {
            part.TrimExcess();
        }
    }

    private sealed class KeyedHash : IEqualityComparer<TDigest>
    {
        public static readonly KeyedHash Instance = new();

        public bool Equals(TDigest x, TDigest y) => x.Equals(y);

        public int GetHashCode(TDigest obj) => string.GetHashCode(MemoryMarshal.Cast<TDigest, char>(new ReadOnlySpan<TDigest>(in obj)));
    }
}
