using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>
/// A piece of the mesh's configuration as a user wrote it. Its key is (<see cref="Kind"/>, <see cref="Name"/>); for kinds about a service, the
/// name is the service's qualified name. Members keep Consul's names, so that the JSON form of an entry is Consul's.
/// </summary>
[JsonConverter(typeof(ConfigEntryConverter))]
public abstract record ConfigEntry
{
    /// <summary>The kind's name, such as <c>service-router</c>.</summary>
    public abstract string Kind { get; }

    /// <summary>
    /// Identifies the entry within its kind. For most kinds it is the name of a service or gateway. A kind with a fixed name may leave it
    /// out.
    /// </summary>
    /// <field default="required"/>
    [JsonPropertyOrder(-1)]
    public string Name { get; init => field = value ?? ""; } = "";

    /// <summary>Holds up to 64 labels of your own. A key has at most 128 characters, and a value at most 512.</summary>
    [JsonPropertyOrder(1)]
    public ImmutableSortedDictionary<string, string> Meta { get; init => field = value ?? field; } = ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>Gives the log index at which the entry was created. It is 0 for an entry that is not stored.</summary>
    /// <field mark="output"/>
    [JsonPropertyOrder(2)]
    public ulong CreateIndex { get; init; }

    /// <summary>Gives the log index of the last change, which a check-and-set write compares.</summary>
    /// <field mark="output"/>
    [JsonPropertyOrder(3)]
    public ulong ModifyIndex { get; init; }

    /// <summary>What the input had and this entry lacks. It is neither stored nor sent.</summary>
    internal ImmutableArray<SettingWarning> DroppedSettings { get; init; } = [];
}
