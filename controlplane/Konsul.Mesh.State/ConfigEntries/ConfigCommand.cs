using System.Text.Json.Serialization;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.ConfigEntries;

/// <summary>A command that may change config entries or intentions.</summary>
public abstract record ConfigCommand : Command
{
    /// <summary>Null records no revision. Only commands in the logs of old releases lack it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public RevisionStamp? Stamp { get; init; }

    /// <summary>Records the revisions under the history's separate budgets. It is false only in the logs of old releases.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool UsesBudgets { get; init; }
}
