using System.Collections.Immutable;
using System.Text;
using Konsul.Mesh.Log;

namespace Konsul.Mesh.Raft.Host.Tests.Consensus;

/// <summary>A state that can shrink: <c>key=value</c> sets a key, and any other command deletes the keys that start with it.</summary>
internal sealed class KeysMachine : IReplicatedStateMachine
{
    private volatile ImmutableSortedDictionary<string, string> _keys = ImmutableSortedDictionary<string, string>.Empty;

    public IEnumerable<string> Keys => _keys.Keys;

    public object? Apply(ulong index, ReadOnlyMemory<byte> command)
    {
        var text = Encoding.UTF8.GetString(command.Span);
        _keys = text.Split('=') is [var key, var value]
            ? _keys.SetItem(key, value)
            : _keys.RemoveRange(Keys.Where(key => key.StartsWith(text, StringComparison.Ordinal)));
        return null;
    }

    public UInt128? Digest() => null;

    public ICapturedSnapshot Capture() => new Captured(_keys);

    public void Restore(Stream snapshot)
    {
        using var reader = new StreamReader(snapshot);
        var pairs = reader.ReadToEnd().Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => line.Split('='));
        _keys = pairs.ToImmutableSortedDictionary(pair => pair[0], pair => pair[1]);
    }

    private sealed class Captured(ImmutableSortedDictionary<string, string> keys) : ICapturedSnapshot
    {
        public void WriteTo(Stream destination)
        {
            foreach (var (key, value) in keys)
            {
                destination.Write(Encoding.UTF8.GetBytes($"{key}={value}\n"));
            }
        }

        public void Dispose()
        {
        }
    }
}
