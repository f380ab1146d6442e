using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Konsul.Mesh.Contracts.Traffic;

namespace Konsul.Mesh.Contracts.Rehearsal;

/// <summary>The config entries that allow the observed calls and no others.</summary>
public sealed record IntentionSuggestions
{
    /// <summary>The calls were observed in this period.</summary>
    public ObservedWindow Window { get; set; } = new();

    /// <summary>
    /// This is true if the request had the parameter `egress`. It is left out otherwise, and by a server that ignores the parameter.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Egress { get; set; }

    /// <summary>These config entries are ready to be written.</summary>
    public IReadOnlyList<JsonObject> Entries { get; set; } = [];

    /// <summary>These callers got no rule of their own, or lose the one that they have.</summary>
    public IReadOnlyList<SkippedCaller> Skipped { get; set; } = [];

    /// <summary>These sentences say what else to know before writing the entries.</summary>
    public IReadOnlyList<string> Notes { get; set; } = [];
}
