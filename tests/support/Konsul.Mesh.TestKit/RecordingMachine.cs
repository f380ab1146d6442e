using System.Globalization;
using System.Text;
using Konsul.Mesh.Log;

namespace Konsul.Mesh.TestKit;

/// <summary>Records every command with its index, fails on one out of order, and returns its text.</summary>
public sealed class RecordingMachine : IReplicatedStateMachine
{
    private readonly Lock _lock = new();
    private List<(ulong Index, string Command)> _applied = [];

    /// <summary>Also fails on a skipped index. Raft skips those of its own entries; the etcd log does not.</summary>
    public bool RequiresConsecutive { get; init; }

    /// <summary>Longer commands are recorded truncated, to keep snapshots small.</summary>
    public int MaxLength { get; init; } = int.MaxValue;

    public Action<string>? OnApply { get; set; }

    public bool DefersSnapshot { get; set; }

    public int Restores { get; private set; }

    /// <summary>Makes the state diverge from other machines that applied the same commands.</summary>
    public uint Skew { get; set; }

    public IReadOnlyList<(ulong Index, string Command)> Applied
    {
        get
        {
            lock (_lock)
            {
                return [.. _applied];
            }
        }
    }

    public IEnumerable<string> Commands => Applied.Select(a => a.Command);

    public object? Apply(ulong index, ReadOnlyMemory<byte> command)
    {
        var text = Encoding.UTF8.GetString(command.Span);
        OnApply?.Invoke(text);
        lock (_lock)
        {
            // Entry 1 is the empty one that every log starts with.
            var last = _applied.Count == 0 ? 1 : _applied[^1].Index;
            if (RequiresConsecutive ? index != last + 1 : _applied.Count > 0 && index <= last)
            {
                throw new InvalidOperationException($"{index} after {last}");
            }

            _applied.Add((index, text.Length > MaxLength ? text[..MaxLength] : text));
        }

        return text;
    }

    public UInt128? Digest() => Applied.Aggregate((UInt128)Skew, (hash, a) => (hash * 31) + a.Index + (uint)a.Command.Length);

    public ICapturedSnapshot Capture() => new Captured(Applied);

    public void Restore(Stream snapshot)
    {
        using var reader = new StreamReader(snapshot);
        var lines = reader.ReadToEnd().Split('\n', StringSplitOptions.RemoveEmptyEntries);
        lock (_lock)
        {
            Restores++;
            _applied = [.. lines.Select(l => (ulong.Parse(l.Split('\t')[0], CultureInfo.InvariantCulture), l.Split('\t')[1]))];
        }
    }

    private sealed class Captured(IReadOnlyList<(ulong Index, string Command)> applied) : ICapturedSnapshot
    {
        public void WriteTo(Stream destination)
        {
            using var writer = new StreamWriter(destination, leaveOpen: true);
            foreach (var (index, command) in applied)
            {
                writer.Write($"{index}\t{command}\n");
            }
        }

        public void Dispose()
        {
        }
    }
}
