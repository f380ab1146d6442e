using System.Text;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Core.Authorization;
using Konsul.Mesh.Proxy.Core.Connections;
using Konsul.Mesh.Proxy.Core.Http;
using Konsul.Mesh.Proxy.Core.Inbound;
using Konsul.Mesh.Proxy.Core.Resilience;

namespace Konsul.Mesh.Proxy.Core.FastLane;

/// <summary>Plain requests of one peer: authorised, held to rate limits, and sent to an app that speaks HTTP/1.1.</summary>
internal sealed class AppLane(EngineContext engine, AppPool app, ConnectionState peer) : LaneUpstream
{
    private readonly byte[] _peer = Encoding.Latin1.GetBytes($"{HeaderRules.ForwardedClientCertificate}: {peer.ClientCertificateHeader}\r\n");

    public override ReadOnlySpan<byte> ExtraFields => _peer;

    public override async ValueTask BeginAsync(PlainView request, BegunRequest begun, CancellationToken cancellation)
    {
        if (peer is not { Outside: null, Listener.Model.Inbound: { Protocol: not (ServiceProtocol.Http2 or ServiceProtocol.Grpc) } inbound }
            || engine.Tokens.ByName.Count > 0 || !IsAllowed(request))
        {
            return;
        }

        begun.IsAdmitted = true;
        begun.Rejection = await engine.Limits.TakeAsync(request).ConfigureAwait(false);
        if (begun.Rejection is not null)
        {
            return;
        }

        try
        {
            var connections = app.Direct(inbound);
            begun.Limits = AttemptLimits.Of(inbound.RequestTimeout, engine.Timers);
            begun.Limits?.Begin();
            begun.Exchange = connections.TryBegin(request.Plain.HasBody, cancellation) ?? await connections.DialAsync(cancellation).ConfigureAwait(false);
        }
        catch (DialException e)
        {
            begun.Rejection = FailureAnswer.Unreachable(e, "the app");
        }
    }

    /// <returns>False leaves no trace: the engine judges the request again, and says why it is refused.</returns>
    private bool IsAllowed(PlainView request)
    {
        var decision = peer.Decision!;
        if (decision.Allowed)
        {
            return true;
        }

        if (decision.Permissions is not { } permissions || !RequestJudge.Allows(permissions, request, tokens: null))
        {
            return false;
        }

        RequestJudge.Count(engine.Metrics.Authorization, peer, decision, isAllowed: true);
        return true;
    }
}
