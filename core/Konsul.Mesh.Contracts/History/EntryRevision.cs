using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace Konsul.Mesh.Contracts.History;

/// <summary>A revision of a config entry, with its content.</summary>
public sealed record EntryRevision : RevisionSummary
{
    public EntryRevision()
    {
    }

    public EntryRevision(RevisionSummary summary)
        : base(summary)
    {
    }

    /// <summary>The config entry, as `/v1/config` returned it then. It is null for a deletion.</summary>
    [JsonPropertyOrder(1)]
    public JsonObject? Entry { get; set; }
}
