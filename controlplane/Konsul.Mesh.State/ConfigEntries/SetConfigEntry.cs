using System.Collections.Immutable;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Versioning;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.ConfigEntries;

/// <summary>Writes an individually valid entry, subject to cross-entry validation. A no-op if only the indexes differ.</summary>
public sealed record SetConfigEntry : ConfigCommand
{
    public required ConfigEntry Entry { get; init; }

    /// <summary>Write only if the entry's ModifyIndex is this, 0 for only if there is none; null writes in any case.</summary>
    public ulong? Cas { get; init; }

    /// <summary>Ids for the intentions that a <c>service-intentions</c> entry makes anew, one for each source.</summary>
    public ImmutableArray<string> Ids { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>Creation and update time of those intentions.</summary>
    public DateTimeOffset At { get; init; }

    public override WritePriority Priority() =>
        Entry is ServiceIntentions intentions && intentions.Sources.Any(IsDenial) ? WritePriority.Essential : WritePriority.Ordinary;

    public override string? RequiredFeature() => ConcurrencyRules.AreUsedBy(Entry) ? ServerFeatures.ConcurrencyLimit : null;

    private static bool IsDenial(SourceIntention source) =>
        source.Action == "deny" || source.Permissions.Any(permission => permission.Action == "deny");
}
