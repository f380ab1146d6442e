using System.ComponentModel.DataAnnotations;

namespace Konsul.Mesh.Contracts.History;

/// <summary>What an atomic write did to one config entry.</summary>
public sealed record AppliedEntry
{
    /// <summary>The kind of the config entry, such as `service-router`.</summary>
    public string Kind { get; set; } = "";

    /// <summary>The name of the config entry. Outside the default namespace it is `NAMESPACE/NAME`.</summary>
    public string Name { get; set; } = "";

    /// <summary>What the write did to the entry, or would do in a dry run.</summary>
    [AllowedValues(EntryAction.Create, EntryAction.Update, EntryAction.Delete, EntryAction.Unchanged)]
    public string Action { get; set; } = "";
}
