using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace Konsul.Mesh.Contracts.History;

/// <summary>Writes and deletes up to 1024 config entries at once.</summary>
public sealed record ApplyRequest
{
    /// <summary>The config entries to write.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<JsonObject>? Entries { get; set; }

    /// <summary>The config entries to delete, each as `KIND/NAME`.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? Delete { get; set; }

    /// <summary>
    /// The `ModifyIndex` that entries must still have in the primary datacenter, by `KIND/NAME`. With 0, the entry must not exist.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyDictionary<string, ulong>? Cas { get; set; }
}
