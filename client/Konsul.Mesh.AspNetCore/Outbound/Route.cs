using System.Net;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>Where a call leads. The default is outside the mesh, to an unknown address.</summary>
/// <param name="Host">Normalized. Set together with <paramref name="Address"/>.</param>
/// <param name="Address">That of a host outside the mesh, if it is known.</param>
internal readonly record struct Route(bool IsMeshed, string? Host = null, IPEndPoint? Address = null)
{
    public static Route Meshed => new(IsMeshed: true);

    /// <summary>Why DNS gave no address; null if it did, or was not asked.</summary>
    public Exception? LookupFailure { get; init; }
}
