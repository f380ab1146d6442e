using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Konsul.Mesh.Model.Intentions;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>The intention for one source: an action or L7 permissions.</summary>
public sealed record SourceIntention
{
    /// <summary>Names the calling service, or is <c>*</c> for any.</summary>
    /// <field default="required"/>
    public string Name { get; init => field = value ?? ""; } = "";

    /// <summary>Names the peer in whose mesh the caller runs.</summary>
    public string Peer { get; init => field = value ?? ""; } = "";

    /// <summary>Decides all of the caller's connections. Set either this field or <c>Permissions</c>.</summary>
    /// <field values="allow deny"/>
    public string Action { get; init => field = value ?? ""; } = "";

    /// <summary>
    /// Decides each HTTP request by the first item that matches. A request that matches none is denied if a less specific intention or the
    /// default policy denies it. An entry named <c>*</c> cannot have permissions.
    /// </summary>
    public ImmutableArray<IntentionPermission> Permissions { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>Ranks the intention among those that match a call. The highest decides, and exact names rank above wildcards.</summary>
    /// <field mark="output"/>
    public int Precedence { get; init; }

    /// <summary>Gives the intention's ID in the <c>/v1/connect/intentions</c> API.</summary>
    /// <field mark="output"/>
    [JsonPropertyName("LegacyID")]
    public string LegacyId { get; init => field = value ?? ""; } = "";

    /// <summary>Names the kind of source.</summary>
    /// <field default="`consul`" values="consul"/>
    public string Type { get; init => field = value ?? ""; } = "";

    /// <summary>Holds a note of up to 512 characters.</summary>
    public string Description { get; init => field = value ?? ""; } = "";

    /// <summary>Holds the labels that the <c>/v1/connect/intentions</c> API shows as the intention's <c>Meta</c>.</summary>
    public ImmutableSortedDictionary<string, string> LegacyMeta { get; init => field = value ?? field; } =
        ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>Says when the intention was created.</summary>
    /// <field mark="output"/>
    public DateTimeOffset? LegacyCreateTime { get; init; }

    /// <summary>Says when the intention last changed.</summary>
    /// <field mark="output"/>
    public DateTimeOffset? LegacyUpdateTime { get; init; }

    /// <summary>A source without an action, from an <see cref="Intention.SourceName"/>.</summary>
    public static SourceIntention Of(string key) => new() { Name = PeeredName.ServiceOf(key), Peer = PeeredName.PeerOf(key) };

    /// <summary>The <see cref="Intention.SourceName"/>, which is unique in an entry.</summary>
    public string Key() => PeeredName.Of(Name, Peer);
}
