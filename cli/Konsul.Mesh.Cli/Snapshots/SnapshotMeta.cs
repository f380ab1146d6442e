using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Formats;

namespace Konsul.Mesh.Cli.Snapshots;

/// <summary>The content of a snapshot's <c>meta.json</c>.</summary>
/// <param name="Index">The index of its last log entry.</param>
/// <param name="Version">The server version that wrote it.</param>
/// <param name="Size">The state's size in bytes.</param>
internal sealed record SnapshotMeta(string Id, ulong Index, ulong Term, string Version, long Size)
{
    public const string ConsulHint =
        "is a Consul snapshot, which Konsul cannot restore; copy the data from a running Consul with \"konsulctl migrate --from URL\"";

    /// <summary>The state is in Consul's format.</summary>
    public bool IsConsul { get; init; }

    /// <exception cref="InvalidDataException">A field is missing or of another type.</exception>
    public static SnapshotMeta Parse(ReadOnlyMemory<byte> json)
    {
        try
        {
            using var document = JsonDocument.Parse(json, new JsonDocumentOptions { AllowDuplicateProperties = false });
            var meta = document.RootElement;

            // Version is a number for Consul's tools. Archives without KonsulVersion are Consul's, or have the program's version there.
            var version = meta.TryGetProperty("KonsulVersion", out var own) ? own : meta.GetProperty(nameof(Version));
            return new SnapshotMeta(
                meta.GetProperty("ID").GetString()!,
                meta.GetProperty(nameof(Index)).GetUInt64(),
                meta.GetProperty(nameof(Term)).GetUInt64(),
                version.ValueKind == JsonValueKind.Number ? version.GetRawText() : version.GetString()!,
                meta.GetProperty(nameof(Size)).GetInt64()) is { Id: not null, Version: not null } whole
                ? whole
                : throw new FormatException();
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or KeyNotFoundException or FormatException)
        {
            throw new InvalidDataException($"{SnapshotArchive.Meta} must contain ID, Index, Term, Version and Size");
        }
    }

    public JsonObject ToJson() => new() { ["ID"] = Id, [nameof(Index)] = Index, [nameof(Term)] = Term, [nameof(Version)] = Version, [nameof(Size)] = Size };
}
