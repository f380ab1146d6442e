using System.Net;

namespace Konsul.Mesh.Net;

/// <summary>Turns the address that a program listens on into the one that others dial.</summary>
public static class ListenAddress
{
    /// <param name="listened">Its address may be a wildcard.</param>
    /// <param name="host">The name or IP address under which the program's host is known.</param>
    /// <returns>HOST:PORT; null if those who know the host by that name cannot reach a listener on its loopback.</returns>
    public static string? AsDialed(IPEndPoint listened, string host)
    {
        var isAddress = IPAddress.TryParse(host, out var address);
        if (DualStack.IsWildcard(listened.Address))
            return isAddress ? new IPEndPoint(address!, listened.Port).ToString() : $"{host}:{listened.Port}";
        var isHostLoopback = isAddress ? IPAddress.IsLoopback(address!) : host == "localhost";
        return isHostLoopback || !IPAddress.IsLoopback(listened.Address) ? listened.ToString() : null;
    }
}
