using System.Collections.Immutable;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>A <c>service-router</c> entry chooses what happens to each HTTP request for the service that it is named after.</summary>
public sealed record ServiceRouter : ConfigEntry
{
    public const string KindWord = "service-router";

    public override string Kind => KindWord;

    /// <summary>
    /// Lists up to 1,000 routes, of which the first that matches applies. A request that matches none goes to the service itself.
    /// </summary>
    public ImmutableArray<ServiceRoute> Routes { get; init => field = value.IsDefault ? [] : value; } = [];
}
