using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;

namespace Konsul.Mesh.Server.Features.Audit;

/// <summary>
/// The blocking queries recorded in the last hour. An unchanged index alone is no reason to skip a record: the response has the full body,
/// and any client can send the current index.
/// </summary>
internal sealed class RecordedReads(TimeProvider time)
{
    private const int MaxEntries = 64 * 1024;

    private static readonly TimeSpan Lifetime = TimeSpan.FromHours(1);

    private readonly ConcurrentDictionary<UInt128, long> _recorded = new();

    public static UInt128 KeyOf(IEnumerable<string?> parts) =>
        MemoryMarshal.Read<UInt128>(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\0', parts))));

    public bool Contains(UInt128 key) => _recorded.TryGetValue(key, out var at) && time.GetElapsedTime(at) < Lifetime;

    public void Add(UInt128 key)
    {
        // Forgetting costs each client one more record.
        if (_recorded.Count >= MaxEntries)
            _recorded.Clear();
        _recorded[key] = time.GetTimestamp();
    }
}
