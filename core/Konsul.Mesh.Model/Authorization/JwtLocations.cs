using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Model.Authorization;

/// <summary>Where requests carry a provider's JWT.</summary>
public static class JwtLocations
{
    private static readonly JwtLocation[] Default =
    [
        new() { Header = new JwtLocationHeader { Name = "Authorization", ValuePrefix = "Bearer " } },
        new() { QueryParam = new JwtLocationParameter { Name = "access_token" } },
    ];

    public static IReadOnlyList<JwtLocation> Of(JwtProvider provider) => provider.Locations.IsEmpty ? Default : provider.Locations;
}
