using System.Net;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Routing;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Telemetry.Logging;
using Konsul.Mesh.Transport.Loops;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Outbound;

/// <summary>
/// Request mirroring. The copies are sent after the original request has completed and their responses are discarded. The number and size
/// of copies are limited.
/// </summary>
internal sealed class RequestMirror(IdentityState identity, MirrorMetrics metrics, TimeProvider time, ILogger log)
{
    /// <summary>
    /// Draws the request's sample, because only a request that is copied needs its <c>HttpContext</c> and its body stream. Ask this after
    /// all other reasons to fall back.
    /// </summary>
    /// <param name="mirrors">Null for a rule without any.</param>
    public static bool NeedsGeneralPath(MirrorSet? mirrors, ProxyRequest request) =>
        mirrors is not null && (request.IsResentIfDeclined || mirrors.Copies(SampleOf(request, mirrors)));

    /// <summary>A request that has stayed on the fast path was found not to be copied.</summary>
    public static bool Copies(MirrorSet mirrors, ProxyRequest request) =>
        GeneralPath.Serves(request) && mirrors.Copies(SampleOf(request, mirrors));

    /// <summary>Gives the client the response from <paramref name="send"/>, and then sends the copies.</summary>
    public async Task ForwardAndMirrorAsync(ProxyRequest request, MirrorSet mirrors, Func<PooledTask<LocalReply?>> send)
    {
        var context = GeneralPath.Require(request, "Mirroring");
        var waiting = new Queue<MirrorStep>(Upgrade.IsRequested(context) ? [] : mirrors.Taking(SampleOf(request, mirrors)).Where(TryEnter));
        try
        {
            var body = waiting.Count > 0 ? RecordBody(context, waiting.Max(mirror => mirror.Rules.MaxBodyBytes)) : null;
            await context.RespondAsync(send());
            context.Trace?.Inject(context.EditHeaders());
            while (waiting.TryPeek(out var mirror))
            {
                var isKept = body is null || (body.IsWhole && body.Kept.Length <= mirror.Rules.MaxBodyBytes);
                if (isKept)
                {
                    _ = SendAsync(mirror, Copy(context, body), context.IsGrpc, context.TraceId);
                }
                else
                {
                    metrics.Dropped(NameOf(mirror)).Inc();
                    mirror.Leave();
                }

                waiting.Dequeue();
            }
        }
        finally
        {
            foreach (var unsent in waiting)
            {
                unsent.Leave();
            }
        }
    }

    private static int SampleOf(ProxyRequest request, MirrorSet mirrors) => request.MirrorSample ??= mirrors.DrawSample();

    private static string NameOf(MirrorStep mirror) => mirror.Cluster.Model.Config.Name;

    /// <returns>Null for a request without a body.</returns>
    private static MirroredBody? RecordBody(RequestContext context, int limit)
    {
        if (!context.Body.Exists)
        {
            return null;
        }

        var body = new MirroredBody(context.Http.Request.Body, limit, context.Services.Options.Buffers);
        context.Http.Request.Body = body;
        return body;
    }

    /// <summary>The request as it was forwarded.</summary>
    private static HttpRequestMessage Copy(RequestContext context, MirroredBody? body)
    {
        var copy = new HttpRequestMessage(HttpMethod.Parse(context.Method), RequestTarget.OriginOf(PeerLink.PeerPrefix))
        {
            Content = body is null ? null : new ReadOnlyMemoryContent(body.Kept),
        };
        var fields = HeaderCopier.CopyRequest(context.RequestHeaders, copy);
        if (HeaderRules.WantsTrailers(context.RequestHeaders))
        {
            fields.Add("TE", "trailers");
        }

        copy.SetSendOptions(new SendOptions { Fields = fields, PathAndQuery = context.RawTarget });
        return copy;
    }

    /// <summary>If the mirror has a place for the request, the request holds it until <see cref="MirrorStep.Leave"/>.</summary>
    private bool TryEnter(MirrorStep mirror)
    {
        var hasPlace = mirror.TryEnter();
        if (!hasPlace)
        {
            metrics.Dropped(NameOf(mirror)).Inc();
        }

        return hasPlace;
    }

    private async Task SendAsync(MirrorStep mirror, HttpRequestMessage copy, bool isGrpc, string? traceId)
    {
        using var limit = new CancellationTokenSource(mirror.Rules.Timeout, time);
        try
        {
            await DeliverAsync(mirror.Cluster, copy, isGrpc, limit.Token);
            metrics.Sent(NameOf(mirror)).Inc();
        }
        catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException)
        {
            metrics.Failed(NameOf(mirror)).Inc();
            using var scope = log.BeginTraceScope(traceId);
            log.LogDebug("Mirrored request to {Cluster} failed: {Reason}", NameOf(mirror), e.Message);
        }
        finally
        {
            copy.Dispose();
            mirror.Leave();
        }
    }

    /// <exception cref="HttpRequestException">The copy did not reach an app.</exception>
    private async Task DeliverAsync(ClusterState cluster, HttpRequestMessage copy, bool isGrpc, CancellationToken cancellation)
    {
        if (identity.Current is not { } credentials || cluster.Pick(hash: null, []) is not { } endpoint)
        {
            throw new HttpRequestException("no healthy upstream");
        }

        var link = endpoint.AcquireLink(credentials);
        endpoint.Load.Begin(time.GetTimestamp());
        try
        {
            var isToPeer = endpoint.Target.Outside is null;
            using var response = await link.InvokerFor(isGrpc).SendAsync(copy, cancellation);
            if (isToPeer && ParsedResponse.FieldsOf(response).ValueOf(HeaderRules.ResponseFlags) is { } flags)
            {
                throw new HttpRequestException($"its sidecar replied with the flag {flags}");
            }

            await response.Content.CopyToAsync(Stream.Null, cancellation);
        }
        finally
        {
            endpoint.Load.End();
            link.Release();
        }
    }
}
