using System.Collections.Immutable;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>A <c>terminating-gateway</c> entry links services outside the mesh to the gateway that it is named after.</summary>
public sealed record TerminatingGateway : ConfigEntry
{
    public const string KindWord = "terminating-gateway";

    public override string Kind => KindWord;

    /// <summary>Lists the services that the gateway represents.</summary>
    public ImmutableArray<LinkedService> Services { get; init => field = value.IsDefault ? [] : value; } = [];
}
