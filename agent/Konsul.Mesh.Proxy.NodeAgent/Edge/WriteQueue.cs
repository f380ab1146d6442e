using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.NodeAgent.Servers;

namespace Konsul.Mesh.Proxy.NodeAgent.Edge;

/// <summary>The durable, bounded queue of offline writes, and the conflicts that it produced; one file each. Thread-safe.</summary>
internal sealed class WriteQueue
{
    private readonly Lock _lock = new();
    private readonly string _queue;
    private readonly string _conflicts;
    private readonly int _capacity;
    private readonly long _maxBytes;
    private readonly AgentMetrics _metrics;
    private long _sequence;
    private long _bytes;

    /// <exception cref="StartupException">A file is damaged or from a newer version (65).</exception>
    public WriteQueue(string directory, int capacity, long maxBytes, AgentMetrics metrics)
    {
        (_queue, _conflicts) = (Path.Combine(directory, "queue"), Path.Combine(directory, "conflicts"));
        (_capacity, _maxBytes, _metrics) = (capacity, maxBytes, metrics);
        (Pending, Conflicts) = (Load(_queue), Load(_conflicts));

        // A crash between the two steps of Reject leaves a write in both.
        Conflicts = Conflicts.RemoveAll(conflict => Pending.Exists(write => write.Sequence == conflict.Sequence));
        _sequence = Pending.Concat(Conflicts).Select(write => write.Sequence).DefaultIfEmpty().Max();
        _bytes = Pending.Concat(Conflicts).Sum(write => write.Size);
        Publish();
    }

    /// <summary>Oldest first.</summary>
    public ImmutableList<QueueEntry> Pending { get; private set; }

    /// <summary>They count against the bounds until they are cleared, so that no value is dropped unseen.</summary>
    public ImmutableList<QueueEntry> Conflicts { get; private set; }

    public Signal Changed { get; } = new();

    /// <summary>Why the oldest write cannot be read or removed, which holds up the others; null if it can.</summary>
    public string? Problem { get; set; }

    /// <returns>Null if its file has been moved away, which is how an operator skips a damaged write.</returns>
    /// <exception cref="ApiException">500: a file cannot be read.</exception>
    public QueuedWrite? ReadOldest()
    {
        lock (_lock)
            return File.Exists(PathOf(_queue, Pending[0].Sequence)) ? Read(_queue, Pending[0]) : null;
    }

    /// <exception cref="ApiException">500: a file cannot be read.</exception>
    public List<QueuedWrite> ReadPending(Func<string, bool> includesKey)
    {
        lock (_lock)
            return [.. Pending.Where(entry => includesKey(entry.Key)).Select(entry => Read(_queue, entry))];
    }

    /// <returns>Null if it has been cleared meanwhile.</returns>
    /// <exception cref="ApiException">500: its file cannot be read.</exception>
    public QueuedWrite? ReadConflict(QueueEntry conflict)
    {
        lock (_lock)
            return File.Exists(PathOf(_conflicts, conflict.Sequence)) ? Read(_conflicts, conflict) : null;
    }

    /// <summary>Assigns the sequence number. A later write to a key builds on what the earlier one expects.</summary>
    /// <exception cref="ApiException">507: the queue or the disk is full.</exception>
    public void Add(QueuedWrite write)
    {
        lock (_lock)
        {
            if (Pending.Count + Conflicts.Count >= _capacity || _bytes + write.Size > _maxBytes)
            {
                throw new ApiException(507, $"The offline write queue is full: {Pending.Count} writes and {Conflicts.Count} conflicts, "
                    + $"{_bytes} bytes. The write was not accepted; see --queue-size, --memory-limit and /v1/agent/edge");
            }

            var earlier = Pending.FindLast(other => other.Key == write.Key) is { } entry ? Read(_queue, entry) : write;
            write = write with { Sequence = _sequence + 1, Expected = earlier.Expected, Seen = earlier.Seen };
            try
            {
                Save(_queue, write);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                throw new ApiException(507, $"The write was not accepted, because the agent cannot save it: {e.Message}");
            }

            (_sequence, _bytes, Pending) = (write.Sequence, _bytes + write.Size, Pending.Add(QueueEntry.Of(write)));
            Publish();
        }
    }

    /// <summary>Removes the oldest write, which left its key at this ModifyIndex; null if another writer has followed it already.</summary>
    public void Complete(ulong? index)
    {
        lock (_lock)
        {
            var head = Pending[0];
            if (Pending.FindIndex(1, other => other.Key == head.Key) is >= 0 and var next && index is not null
                && File.Exists(PathOf(_queue, Pending[next].Sequence)))
                Save(_queue, Read(_queue, Pending[next]) with { Expected = index });
            PrivateFiles.Delete(PathOf(_queue, head.Sequence));
            (_bytes, Pending) = (_bytes - head.Size, Pending.RemoveAt(0));
            Publish();
        }
    }

    /// <summary>Moves the oldest write to the conflicts.</summary>
    public void Reject(string reason)
    {
        lock (_lock)
        {
            var head = Pending[0];
            Save(_conflicts, Read(_queue, head) with { Conflict = reason, Token = null });
            PrivateFiles.Delete(PathOf(_queue, head.Sequence));
            (Conflicts, Pending) = (Conflicts.Add(head), Pending.RemoveAt(0));
            Publish();
        }
    }

    public void Clear(Func<string, bool> includesKey)
    {
        lock (_lock)
        {
            foreach (var conflict in Conflicts.Where(entry => includesKey(entry.Key)))
            {
                PrivateFiles.Delete(PathOf(_conflicts, conflict.Sequence));
                (_bytes, Conflicts) = (_bytes - conflict.Size, Conflicts.Remove(conflict));
            }
        }
    }

    private static string PathOf(string directory, long sequence) =>
        Path.Combine(directory, sequence.ToString("D16", CultureInfo.InvariantCulture) + ".json");

    private static void Save(string directory, QueuedWrite write) => PrivateFiles.Replace(
        PathOf(directory, write.Sequence), file => JsonSerializer.Serialize(file, write, QueueJson.Default.QueuedWrite));

    private static ImmutableList<QueueEntry> Load(string directory)
    {
        PrivateFiles.CreateDirectory(directory);
        try
        {
            return [.. Directory.GetFiles(directory, "*.json").Order(StringComparer.Ordinal).Select(Read).Select(QueueEntry.Of)];
        }
        catch (ApiException e)
        {
            throw new StartupException(ExitCode.BadFile, $"{e.Message}; move it away to skip this write", e);
        }
    }

    private static QueuedWrite Read(string directory, QueueEntry entry) => Read(PathOf(directory, entry.Sequence));

    private static QueuedWrite Read(string path)
    {
        try
        {
            var write = JsonSerializer.Deserialize(File.ReadAllBytes(path), QueueJson.Default.QueuedWrite);
            var isValid = write is { Version: QueuedWrite.Format } && path == PathOf(Path.GetDirectoryName(path)!, write.Sequence);
            return isValid ? write! : throw new JsonException("unknown format or file name");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException)
        {
            throw ApiException.Failed($"cannot read {path}: {e.Message.TrimEnd('.')}");
        }
    }

    private void Publish()
    {
        _metrics.Queued.With().Set(Pending.Count);
        Changed.Set();
    }
}
