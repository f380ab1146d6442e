using System.Text;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Core.Authorization;
using Konsul.Mesh.Proxy.Core.Clusters.Dialing;
using Konsul.Mesh.Proxy.Core.Forwarding.FastPath;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Jwt;
using Konsul.Mesh.Proxy.Core.Networking;
using Konsul.Mesh.Proxy.Core.RateLimiting;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Proxy.Core.Resilience;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.Inbound;

/// <summary>The fast path for requests from one peer: authorizes them, applies rate limits and sends them to an HTTP/1.1 app.</summary>
internal sealed class InboundFastPath(
    ConnectionState peer, AppPool app, TokenProviders tokens, RateLimiter rateLimiter, AuthorizationMetrics metrics, TimeProvider time)
    : FastPathUpstream
{
    private readonly byte[] _peer = Encoding.Latin1.GetBytes($"{HeaderRules.ForwardedClientCertificate}: {peer.ClientCertificateHeader}\r\n");

    public override ReadOnlySpan<byte> ExtraFields => _peer;

    public override async ValueTask BeginAsync(PlainRequestView request, FastPathProgress begun, CancellationToken cancellation)
    {
        if (peer is not { ExternalService: null, App: { } inbound }
            || inbound.Protocol is ServiceProtocol.Http2 or ServiceProtocol.Grpc
            || tokens.ByName.Count > 0 || !IsAllowed(request))
        {
            return;
        }

        begun.IsAdmitted = true;
        if (await rateLimiter.TakeAsync(request).ConfigureAwait(false) is { } denial)
        {
            begun.Rejection = RateLimitReply.For(denial);
            return;
        }

        try
        {
            var connections = app.Direct(inbound);
            begun.Timeouts = RequestTimeouts.Of(inbound.RequestTimeout, TimeSpan.Zero, time.OnCurrentLoop());
            begun.Timeouts?.Begin();
            begun.Exchange = connections.TryBegin(request.Plain.HasBody, cancellation) ?? await connections.DialAsync(cancellation).ConfigureAwait(false);
        }
        catch (DialException e)
        {
            begun.Rejection = UpstreamErrorReply.Unreachable(e, "the app");
        }
    }

    /// <returns>False leaves no trace: the engine judges the request again, and says why it is refused.</returns>
    private bool IsAllowed(PlainRequestView request)
    {
        var decision = peer.Decision!;
        if (decision.Allowed)
        {
            return true;
        }

        if (decision.Permissions is not { } permissions || !RequestAuthorizer.Allows(permissions, request, tokens: null))
        {
            return false;
        }

        RequestAuthorizer.Count(metrics, peer, decision, isAllowed: true);
        return true;
    }
}
