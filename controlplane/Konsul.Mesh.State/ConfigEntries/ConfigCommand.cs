using System.Text.Json.Serialization;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.ConfigEntries;

/// <summary>A command that may change config entries or intentions.</summary>
public abstract record ConfigCommand : Command
{
    /// <summary>Null records no revision, which keeps the state equal to that of older servers.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public RevisionStamp? Stamp { get; init; }

    /// <summary>Records the revisions under the history's separate budgets. False keeps the state equal to that of 0.2.0.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool UsesBudgets { get; init; }

    /// <summary>Whether it holds a <see cref="RevisionStamp.Username"/>, which 0.3.0 would ignore.</summary>
    public virtual bool HasUsername() => Stamp?.Username is not null;

    /// <summary>The command as 0.3.0 would read it.</summary>
    public virtual ConfigCommand WithoutUsername() => Stamp is null ? this : this with { Stamp = Stamp with { Username = null } };
}
