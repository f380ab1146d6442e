using System.Net;
using Konsul.Mesh.Model.Text;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Hosting.Admin;

/// <summary>
/// Keeps web pages away from an unauthenticated HTTP endpoint. A cross-site request carries an Origin header; after DNS rebinding the
/// request is same-origin, but its Host is the page's own domain.
/// </summary>
/// <param name="allowedHosts">Host names to accept besides IP addresses, localhost and this machine's name.</param>
public sealed class BrowserGuard(IEnumerable<string> allowedHosts)
{
    private readonly HashSet<string> _hosts = new(
        [.. allowedHosts.Select(host => host.TrimEnd('.')), "", "localhost", Environment.MachineName], StringComparer.OrdinalIgnoreCase);

    public OptionSpelling Spelling { get; init; } = OptionSpelling.Flags;

    /// <summary>The text of a 403 response; null to serve the request.</summary>
    public string? Refusal(HttpContext context)
    {
        var request = context.Request;
        if (request.Headers.Origin.Count > 0)
        {
            return "requests with an Origin header are forbidden";
        }

        // Tools on other machines use DNS names that cannot be known here, so there the check applies to browsers only.
        return (IsLoopback(context) || IsBrowser(request)) && !IsAllowedHost(request)
            ? $"the Host header is not allowed; use an IP address or localhost, or add the name to {Spelling["allowed-hosts"]}"
            : null;
    }

    /// <summary>
    /// A narrower test for an API that may stand behind a reverse proxy: a request from another origin, or a browser's request that
    /// arrives on loopback under a foreign name.
    /// </summary>
    public bool IsCrossSite(HttpContext context)
    {
        var request = context.Request;
        var origin = request.Headers.Origin.ToString();
        return (origin.Length > 0 && !origin.EndsWith($"://{request.Headers.Host}", StringComparison.OrdinalIgnoreCase))
            || ((origin.Length > 0 || IsBrowser(request)) && IsLoopback(context) && !IsAllowedHost(request));
    }

    private static bool IsLoopback(HttpContext context) =>
        context.Connection.LocalIpAddress is { } local && IPAddress.IsLoopback(local.IsIPv4MappedToIPv6 ? local.MapToIPv4() : local);

    private static bool IsBrowser(HttpRequest request) =>
        request.Headers.UserAgent.ToString().StartsWith("Mozilla/", StringComparison.Ordinal);

    /// <summary>Names under localhost never resolve through DNS (RFC 6761 section 6.3).</summary>
    private bool IsAllowedHost(HttpRequest request)
    {
        // HttpRequest.Host would decode Punycode, and throws if that is invalid.
        var host = new HostString(request.Headers.Host.ToString()).Host.TrimEnd('.');
        return _hosts.Contains(host) || host.EndsWith(".localhost", StringComparison.OrdinalIgnoreCase) || IPAddress.TryParse(host, out _);
    }
}
