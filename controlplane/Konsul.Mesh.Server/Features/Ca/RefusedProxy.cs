using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>A proxy's request that was refused. It is valid only during that request.</summary>
/// <param name="Secret">Of the token that it presented; null for none.</param>
/// <param name="Node">As the proxy says.</param>
internal sealed record RefusedProxy(HttpContext Http, string? Secret, string Node)
{
    /// <summary>It was refused before its token was looked at.</summary>
    public bool IsUnregistered { get; init; }
}
