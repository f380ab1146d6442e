using System.Globalization;
using System.Text.Json.Serialization;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.State.Collections;
using Konsul.Mesh.State.ConfigEntries;

namespace Konsul.Mesh.State.History;

/// <summary>One state of a config entry.</summary>
/// <param name="Number">Rises with each of the entry's revisions, across deletions.</param>
/// <param name="Index">Of the write; 0 for a deletion that was not recorded.</param>
/// <param name="Entry">Null if it was deleted.</param>
/// <param name="Bytes">What it counts toward the history's limits.</param>
public sealed record Revision(string Kind, string Name, long Number, ulong Index, RevisionStamp Stamp, ConfigEntry? Entry, int Bytes)
{
    private const int Overhead = 512;

    /// <summary>It created the entry although its number is above 1. That stays known when the revisions before it are dropped.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsLateCreation { get; init; }

    /// <summary>Its named release also wrote another entry, which keeps no revision of that release.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsReleaseIncomplete { get; init; }

    internal CompositeKey Key => new(Kind, Name, Number.ToString("D19", CultureInfo.InvariantCulture));

    internal static Revision Of(string kind, string name, long number, ulong index, RevisionStamp stamp, ConfigEntry? entry) =>
        new(kind, name, number, index, stamp, entry, Overhead + (entry is null ? 0 : ConfigEntryWriter.ToBytes(entry).Length));
}
