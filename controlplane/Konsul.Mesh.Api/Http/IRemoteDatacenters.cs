using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Api.Http;

/// <summary>The federation operations used by request handling.</summary>
public interface IRemoteDatacenters
{
    /// <summary>The primary datacenter's name; null when it is the local one.</summary>
    string? PrimaryName { get; }

    /// <summary>All known datacenters: the local one, then the others by round-trip time.</summary>
    IEnumerable<string> Names { get; }

    /// <summary>Forwards the request to a server of <paramref name="datacenter"/> and streams its response back.</summary>
    Task ForwardAsync(ApiContext context, string datacenter);

    /// <summary>The last known servers of the other datacenters. None is alive while its datacenter is unreachable.</summary>
    IEnumerable<(string Datacenter, WanMember Member)> Members { get; }

    /// <summary>Forwards a read of global keys to the primary. False if the local copies are to serve it; nothing was sent then.</summary>
    Task<bool> TryReadGlobalAsync(ApiContext context, string primary);

    /// <summary>Sets <see cref="ApiContext.Extend"/> as the <c>datacenters</c> parameter asks.</summary>
    void Span(ApiContext context);

    /// <summary>The datacenter of the calling server, by its client certificate; null for any other caller.</summary>
    string? ServerOf(HttpContext http);
}
