using System.Text;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Text;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Routing;

/// <summary>The Location header of a route rule's redirect. It is relative unless the rule names a scheme, a host or a port.</summary>
/// <param name="match">What the rule matched, which a <c>PathPrefix</c> replaces.</param>
internal sealed class RedirectLocation(ServiceRouteRedirect redirect, ServiceRouteHttpMatch? match)
{
    private readonly string _matched = match?.LiteralPath() ?? "";

    /// <summary>Whether the rule's parts of the location are visible ASCII. Those of a request on the fast path always are.</summary>
    public bool IsVerbatim =>
        !string.Concat(redirect.Scheme, redirect.Host, redirect.Path, redirect.PathPrefix).AsSpan().ContainsAnyExceptInRange('!', '~');

    /// <param name="gatewayPort">The port at which the client reached a Gateway; otherwise 0.</param>
    public string For(IEditedRequest request, int gatewayPort)
    {
        var target = TargetFor(request.HeaderOrPseudoHeader(":path").ToString());
        if (redirect is { Scheme: "", Host: "", Port: 0 })
        {
            // Browsers would treat two leading slashes or backslashes as the start of a host.
            return $"/{target.AsSpan().TrimStart("/\\")}";
        }

        var scheme = redirect.Scheme.Length > 0 ? redirect.Scheme : request.ClientScheme;
        var host = redirect.Host.Length > 0 ? redirect.Host : new HostString(request.HeaderOrPseudoHeader("Host").ToString()).Host;
        var authority = PortFor(scheme, gatewayPort) is { } port ? new HostString(host, port) : new HostString(host);

        // Only a rule's host can need Punycode. The encoder throws for some names that a client may send, such as one with an empty label.
        var encoded = Ascii.IsValid(host) ? authority.Value : authority.ToUriComponent();
        return $"{scheme}://{encoded}{target}";
    }

    /// <summary>The query is preserved.</summary>
    private string TargetFor(string requested)
    {
        var path = RequestPath.WithoutQuery(requested);
        var query = requested[path.Length..];
        if (redirect.Path.Length > 0)
        {
            return redirect.Path + new QueryString(query).ToUriComponent();
        }

        return redirect.PathPrefix.Length > 0 ? RequestPath.Rewrite(path, _matched, redirect.PathPrefix) + query : requested;
    }

    /// <summary>On a Gateway, a redirect that keeps the scheme keeps the client's port, and the scheme's own port is left out.</summary>
    /// <returns>Null for no port.</returns>
    private int? PortFor(string scheme, int gatewayPort)
    {
        int? port = redirect.Port > 0 ? redirect.Port : null;
        if (gatewayPort == 0)
        {
            return port;
        }

        if (redirect.Scheme.Length == 0)
        {
            port ??= gatewayPort;
        }

        var defaultPort = scheme == "https" ? 443 : 80;
        return port == defaultPort ? null : port;
    }
}
