using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Intentions;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>The <c>exported-services</c> entry says which services the peers may call. Its name is always <c>default</c>.</summary>
public sealed record ExportedServices : ConfigEntry
{
    public const string KindWord = "exported-services";

    /// <summary>Built on first use. A field would be copied by <c>with</c>, and take part in equality.</summary>
    private static readonly ConditionalWeakTable<ExportedServices, ILookup<string, string>> PeersByPattern = [];

    public override string Kind => KindWord;

    /// <summary>Lists the exported services.</summary>
    public ImmutableArray<ExportedService> Services { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>Each name or wildcard with each of its peers.</summary>
    public IEnumerable<(string Pattern, string Peer)> Grants() => Services.SelectMany(s => s.Consumers, (s, c) => (s.Name, c.Peer));

    /// <summary>The peers of exactly this name or wildcard.</summary>
    public IEnumerable<string> GrantedBy(string pattern) =>
        PeersByPattern.GetValue(this, static entry => entry.Grants().ToLookup(g => g.Pattern, g => g.Peer))[pattern];

    /// <summary>The peers that may use a service, by its name or a wildcard.</summary>
    public IEnumerable<string> ConsumersOf(string service) => Intention.PatternsOf(service).SelectMany(GrantedBy).Distinct();
}
