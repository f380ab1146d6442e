using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <param name="Name">The server's node.</param>
/// <param name="Status">Null if it is unreachable.</param>
/// <param name="ClockSkew">Its clock minus this server's.</param>
internal sealed record ServerReport(string Name, ServerStatus? Status, TimeSpan ClockSkew)
{
    /// <summary>Its ID as a member. Unlike the name, no other server can have it.</summary>
    public string Id { get; init; } = Name;
}
