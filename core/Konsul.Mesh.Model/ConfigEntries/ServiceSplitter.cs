using System.Collections.Immutable;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>
/// A <c>service-splitter</c> entry divides the requests for the service that it is named after among subsets and services, by weight.
/// </summary>
public sealed record ServiceSplitter : ConfigEntry
{
    public const string KindWord = "service-splitter";

    public override string Kind => KindWord;

    /// <summary>Lists the shares. Their weights must sum to 100.</summary>
    /// <field default="required"/>
    public ImmutableArray<ServiceSplit> Splits { get; init => field = value.IsDefault ? [] : value; } = [];
}
