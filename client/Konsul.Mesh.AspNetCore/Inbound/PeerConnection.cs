using System.Collections.Concurrent;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.AspNetCore.Inbound;

/// <summary>
/// The feature of a connection whose requests have passed the inbound pipeline. Only there is X-Forwarded-Client-Cert the engine's own. A
/// client on one of the app's ports can send the header too, but not the feature.
/// </summary>
internal sealed class PeerConnection
{
    private const int MaxKnownCallers = 1024;

    private volatile KnownCallers? _known;

    /// <returns>Null for a request that did not arrive over mTLS, unless a test has given it a caller.</returns>
    public static Caller? CallerOf(HttpContext context) =>
        context.Features.Get<PeerConnection>()?.Find(context.Request.Headers[HeaderRules.ForwardedClientCertificate].ToString())
        ?? context.Features.Get<Caller>();

    /// <summary>The roots say which trust domain is this mesh's, and which are its peers'.</summary>
    public void Use(TrustBundle roots)
    {
        if (!ReferenceEquals(roots, _known?.Roots))
        {
            _known = new KnownCallers(roots, []);
        }
    }

    /// <param name="header">The engine's element is the last one, and has the form <c>By=OWN;URI=CALLER</c>.</param>
    private static Caller? Parse(string header, TrustBundle roots)
    {
        var element = ForwardedClientCert.Last(header, count: 1);
        if (element.Split(['=', ';']) is not ["By", var ownText, "URI", var callerText]
            || !SpiffeId.TryParse(ownText, out var own)
            || !SpiffeId.TryParse(callerText, out var id)
            || id.Service is null)
        {
            return null;
        }

        var mesh = roots.Peers.Prepend(roots).FirstOrDefault(bundle => bundle.TrustDomain == id.TrustDomain);
        return mesh is null ? null : Caller.Of(id, mesh.Peer, own.Namespace);
    }

    private Caller? Find(string header)
    {
        if (_known is not var (roots, callers))
        {
            return null;
        }

        if (!callers.TryGetValue(header, out var caller))
        {
            caller = Parse(header, roots);
            if (callers.Count < MaxKnownCallers)
            {
                callers[header] = caller;
            }
        }

        return caller;
    }

    private sealed record KnownCallers(TrustBundle Roots, ConcurrentDictionary<string, Caller?> ByHeader);
}
