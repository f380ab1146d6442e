using Konsul.Mesh.Proxy.Core.HttpRules;

namespace Konsul.Mesh.Proxy.Core.Outbound;

/// <summary>
/// A service that was called as <c>https://NAME</c> sees plain HTTP, and so redirects to <c>http://NAME</c>. Its client would refuse that
/// as a downgrade, so such a redirect gets the scheme that the client used.
/// </summary>
internal static class HttpsLocations
{
    private const string Location = "Location";
    private const string Http = "http://";

    /// <param name="host">The Host header of the request.</param>
    public static Action<IHeaderEditor> EditFor(string host) => headers =>
    {
        if (headers.Header(Location) is [{ } location] && IsAt(location, Http + host))
        {
            headers.Remove(Location);
            headers.Append(Location, $"https://{location[Http.Length..]}");
        }
    };

    private static bool IsAt(string location, string origin) =>
        location.StartsWith(origin, StringComparison.OrdinalIgnoreCase) && location.AsSpan(origin.Length) is [] or ['/' or '?' or '#', ..];
}
