using System.ComponentModel.DataAnnotations;
using System.Text.Json.Nodes;

namespace Konsul.Mesh.Contracts.History;

/// <summary>What the rollback of a release did to one config entry.</summary>
public sealed record RestoredEntry
{
    /// <summary>The kind of the config entry, such as `service-router`.</summary>
    public string Kind { get; set; } = "";

    /// <summary>The name of the config entry. Outside the default namespace it is `NAMESPACE/NAME`.</summary>
    public string Name { get; set; } = "";

    /// <summary>What the rollback did to the entry, or would do in a dry run.</summary>
    [AllowedValues(EntryAction.Create, EntryAction.Update, EntryAction.Delete, EntryAction.Unchanged)]
    public string Action { get; set; } = "";

    /// <summary>Whether the rollback discards a change that was made after the release.</summary>
    public bool ChangedSince { get; set; }

    /// <summary>The config entry before the rollback. It is null if there was none.</summary>
    public JsonObject? Before { get; set; }

    /// <summary>The config entry after the rollback. It is null if there is none.</summary>
    public JsonObject? After { get; set; }
}
