using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Serialization;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Net;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.NodeAgent.Storage;

/// <summary>
/// Stores a node as a snapshot and a journal of the changes since, so that the cost of a change does not grow with the node's services.
/// Only <see cref="TrySync"/> may be called concurrently.
/// </summary>
internal sealed partial class NodeFiles(string directory, ILogger log)
{
    private const int Format = 1;

    /// <summary>The modification time that marks the saved check results as outdated. Setting it needs no disk space.</summary>
    private static readonly DateTime Outdated = new(2000, 1, 1, 0, 0, 0, DateTimeKind.Utc);

    private readonly string _path = Path.Combine(directory, "node.json");
    private readonly NodeJournal _journal = new(Path.Combine(directory, "node.journal"), log);

    /// <summary>Whether the journal lacks no change, and ends with a whole one. Only a snapshot by this process ensures that.</summary>
    private volatile bool _mayAppend;

    private long _appended;
    private long _synced;

    /// <summary>Whether the journal has changes that the snapshot lacks.</summary>
    public bool NeedsCompaction { get; private set; }

    public bool HasOutdatedResults => File.GetLastWriteTimeUtc(_path) == Outdated;

    /// <returns>Null if no node has been saved.</returns>
    /// <exception cref="StartupException">A file is damaged or from a newer version (65).</exception>
    public SavedNode? Load()
    {
        if (!File.Exists(_path))
        {
            return null;
        }

        var (reading, advice) = (_path, "start empty");
        try
        {
            var bytes = File.ReadAllBytes(_path);
            var file = JsonSerializer.Deserialize(bytes, NodeJson.Default.Content);
            if (file is not { Version: Format } || CommandCodec.Decode(file.Registration) is not Register saved)
            {
                throw new JsonException("unknown format");
            }

            var (store, tokens) = (new StateStore(), file.Tokens.ToImmutableDictionary());
            if (store.ApplyDecoded(1, saved) is { Success: false } result)
            {
                throw new JsonException(result.Reason);
            }

            (reading, advice) = (_journal.Path, "start without the changes of the last seconds");
            NeedsCompaction = _journal.Replay(SHA256.HashData(bytes), TryApply) > 0;
            return SavedNode.Of(store.View.Catalog, saved.Node.Name, tokens);

            bool TryApply(NodeChange change)
            {
                var command = CommandCodec.Decode(change.Command);
                var isApplied = store.ApplyDecoded(store.View.Index + 1, command).Success;
                tokens = isApplied ? change.ApplyTo(tokens, command) : tokens;
                return isApplied;
            }
        }
        catch (Exception e) when (IsFileError(e) || e is JsonException or MalformedCommandException or UnknownCommandException)
        {
            throw new StartupException(ExitCode.BadFile, $"cannot read {reading}: {e.Message.TrimEnd('.')}; move it away to {advice}", e);
        }
    }

    /// <summary>Adds a change to the journal. It is not durable before <see cref="TrySync"/>.</summary>
    /// <returns>False if the change has to be saved in a snapshot instead.</returns>
    public bool TryAppend(NodeChange change)
    {
        if (!_mayAppend || !TryJournal(() => _journal.Append(change)))
        {
            return false;
        }

        NeedsCompaction = true;
        Interlocked.Increment(ref _appended);
        return true;
    }

    /// <returns>False if only a snapshot can make the appended changes durable.</returns>
    public bool TrySync()
    {
        var appended = Interlocked.Read(ref _appended);
        if (Interlocked.Read(ref _synced) >= appended)
        {
            return true;
        }

        // Linux reports a failed write-back only once, so a later sync that succeeds proves nothing.
        if (!_mayAppend || !TryJournal(_journal.Sync))
        {
            return false;
        }

        Interlocked.Exchange(ref _synced, appended);
        return true;
    }

    /// <summary>Replaces the snapshot durably, and empties the journal.</summary>
    /// <returns>Why it failed, or null.</returns>
    public string? TrySnapshot(SavedNode node)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        try
        {
            PrivateFiles.Replace(_path, file => Write(node, segment =>
            {
                file.Write(segment);
                hash.AppendData(segment);
            }));
        }
        catch (Exception e) when (IsFileError(e))
        {
            _mayAppend = false;
            return e.Message;
        }

        NeedsCompaction = false;
        Interlocked.Exchange(ref _synced, _appended);
        _mayAppend = TryJournal(() => _journal.Restart(hash.GetCurrentHash()));
        return null;
    }

    public void MarkResultsOutdated()
    {
        try
        {
            File.SetLastWriteTimeUtc(_path, Outdated);
        }
        catch (Exception e) when (IsFileError(e))
        {
            log.LogDebug("Cannot mark {Path} as outdated: {Reason}", _path, e.Message);
        }
    }

    private static bool IsFileError(Exception e) => e is IOException or UnauthorizedAccessException;

    /// <summary>Writes a <see cref="Content"/>, which takes a megabyte for a thousand services, without holding it in memory.</summary>
    private static void Write(SavedNode node, Action<ReadOnlySpan<byte>> output)
    {
        using var json = new Utf8JsonWriter(new SegmentWriter(output));
        json.WriteStartObject();
        json.WriteNumber(nameof(Content.Version), Format);
        json.WritePropertyName(nameof(Content.Registration));
        CommandCodec.Encode(node.Registration, new SegmentWriter(segment => json.WriteBase64StringSegment(segment, isFinalSegment: false)));
        json.WriteBase64StringSegment([], isFinalSegment: true);
        json.WriteStartObject(nameof(Content.Tokens));
        foreach (var (service, token) in node.Tokens)
        {
            json.WriteString(service, token);
        }

        json.WriteEndObject();
        json.WriteEndObject();
    }

    private bool TryJournal(Action write)
    {
        try
        {
            write();
            return true;
        }
        catch (Exception e) when (IsFileError(e))
        {
            log.LogDebug("Cannot write {Path}: {Reason}", _journal.Path, e.Message);
            _mayAppend = false;
            return false;
        }
    }

    /// <param name="Registration">One command of the log's format.</param>
    private sealed record Content(int Version, byte[] Registration, Dictionary<string, string?> Tokens);

    [JsonSourceGenerationOptions(RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
    [JsonSerializable(typeof(Content))]
    private sealed partial class NodeJson : JsonSerializerContext;
}
