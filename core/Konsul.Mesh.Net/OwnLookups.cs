using System.Net;

namespace Konsul.Mesh.Net;

/// <summary>Marks the mesh's own DNS lookups, so that the library can tell them from those of the app in its process.</summary>
public static class OwnLookups
{
    private static readonly AsyncLocal<bool> Marked = new();

    /// <summary>Whether the caller runs within such a lookup, as the listeners of its metrics do.</summary>
    public static bool IsCurrent => Marked.Value;

    public static async Task<IPAddress[]> ResolveAsync(string host, CancellationToken cancellation)
    {
        Marked.Value = true;
        return await Dns.GetHostAddressesAsync(host, cancellation).ConfigureAwait(false);
    }
}
