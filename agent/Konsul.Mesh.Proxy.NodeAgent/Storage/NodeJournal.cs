using System.Text.Json;
using System.Text.Json.Serialization;
using Konsul.Mesh.Net;
using Konsul.Mesh.State.Commands;
using Microsoft.Extensions.Logging;
using Microsoft.Win32.SafeHandles;

namespace Konsul.Mesh.Proxy.NodeAgent.Storage;

/// <summary>
/// The changes since a snapshot of the node, as lines of JSON. The first line names the snapshot by its hash, so a journal is never
/// applied to a snapshot that already has its changes. Only <see cref="Sync"/> may be called concurrently.
/// </summary>
internal sealed partial class NodeJournal(string path, ILogger log)
{
    private const int Format = 1;
    private const byte EndOfRecord = (byte)'\n';

    private long _length;

    public string Path => path;

    /// <summary>Passes the changes since the snapshot to <paramref name="tryApply"/>, up to the first damaged one.</summary>
    /// <returns>How many it applied.</returns>
    /// <exception cref="JsonException">The first line is damaged, or from a newer version.</exception>
    /// <exception cref="UnknownCommandException">A change is from a newer version.</exception>
    public int Replay(byte[] snapshotHash, Func<NodeChange, bool> tryApply)
    {
        if (!File.Exists(path))
        {
            return 0;
        }

        ReadOnlySpan<byte> rest = File.ReadAllBytes(path);
        var headerLength = rest.IndexOf(EndOfRecord) + 1;
        if (JsonSerializer.Deserialize(rest[..headerLength], JournalJson.Default.Header) is not { Version: Format } header)
        {
            throw new JsonException("unknown format");
        }

        if (!header.Snapshot.SequenceEqual(snapshotHash))
        {
            return 0;
        }

        // A last line without its end is a write that a crash or a full disk interrupted, and was never acknowledged as durable.
        var applied = 0;
        rest = rest[headerLength..];
        for (int end; (end = rest.IndexOf(EndOfRecord)) >= 0; rest = rest[(end + 1)..])
        {
            if (!TryReplay(rest[..end], tryApply))
            {
                ReportDamage(applied);
                break;
            }

            applied++;
        }

        return applied;
    }

    /// <summary>Replaces the journal with an empty one.</summary>
    public void Restart(byte[] snapshotHash)
    {
        byte[] line = [.. JsonSerializer.SerializeToUtf8Bytes(new Header(Format, snapshotHash), JournalJson.Default.Header), EndOfRecord];
        PrivateFiles.Replace(path, file => file.Write(line));
        _length = line.Length;
    }

    /// <summary>Hands a change to the operating system, so that it survives this process. <see cref="Restart"/> must precede it.</summary>
    public void Append(NodeChange change)
    {
        byte[] line = [.. JsonSerializer.SerializeToUtf8Bytes(change, JournalJson.Default.NodeChange), EndOfRecord];
        using var file = Open();
        RandomAccess.Write(file, line, _length);
        _length += line.Length;
    }

    /// <summary>Makes the appended changes survive a power failure.</summary>
    public void Sync()
    {
        using var file = Open();
        RandomAccess.FlushToDisk(file);
    }

    private static bool TryReplay(ReadOnlySpan<byte> line, Func<NodeChange, bool> tryApply)
    {
        try
        {
            return JsonSerializer.Deserialize(line, JournalJson.Default.NodeChange) is { } change && tryApply(change);
        }
        catch (Exception e) when (e is JsonException or MalformedCommandException)
        {
            return false;
        }
    }

    /// <summary>A handle that stayed open would keep accepting writes after the file or its directory had been removed.</summary>
    private SafeFileHandle Open() => File.OpenHandle(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete);

    /// <summary>A power failure can leave garbage in place of writes that were not synced. That must not keep an agent down.</summary>
    private void ReportDamage(int applied)
    {
        var copy = $"{path}.damaged";
        log.LogWarning("Ignoring the damaged end of {Path}, after {Count} changes. It is kept as {Copy}.", path, applied, copy);
        try
        {
            File.Copy(path, copy, overwrite: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            log.LogWarning("Cannot write {Copy}: {Reason}", copy, e.Message);
        }
    }

    private sealed record Header(int Version, byte[] Snapshot);

    [JsonSourceGenerationOptions(RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
    [JsonSerializable(typeof(Header))]
    [JsonSerializable(typeof(NodeChange))]
    private sealed partial class JournalJson : JsonSerializerContext;
}
