using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Routing;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Telemetry.Logging;
using Konsul.Mesh.Transport.Loops;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Outbound;

/// <summary>
/// Request mirroring. The copy is sent after the original request has completed and its response is discarded. The number and size of
/// copies are limited.
/// </summary>
internal sealed class RequestMirror(IdentityState identity, MirrorMetrics metrics, TimeProvider time, ILogger log)
{
    /// <summary>
    /// Gives the client the response from <paramref name="send"/>, and then sends the copy. <see cref="MirrorStep.NeedsGeneralPath"/> keeps
    /// the request off the fast path.
    /// </summary>
    public async Task ForwardAndMirrorAsync(ProxyRequest request, MirrorStep mirror, Func<PooledTask<LocalReply?>> send)
    {
        var context = GeneralPath.Require(request, "Mirroring");
        using var copy = Begin(context, mirror);
        await context.RespondAsync(send());
        if (copy is not null)
        {
            context.Trace?.Inject(context.EditHeaders());
            await copy.SendAsync(context.Http, context.TraceId);
        }
    }

    /// <summary>Starts buffering the request body. Returns null if the request is not mirrored.</summary>
    private MirroredRequest? Begin(RequestContext context, MirrorStep mirror)
    {
        if (!mirror.Takes() || Upgrade.IsRequested(context))
        {
            return null;
        }

        if (!mirror.TryEnter())
        {
            metrics.Dropped(mirror.Cluster.Model.Config.Name).Inc();
            return null;
        }

        MirroredBody? body = null;
        if (context.Body.Exists)
        {
            body = new MirroredBody(context.Http.Request.Body, mirror.Rules.MaxBodyBytes, context.Services.Options.Buffers);
            context.Http.Request.Body = body;
        }

        return new MirroredRequest(this, mirror, body);
    }

    /// <summary>Counts a copy that was dropped because its body was too large or incomplete.</summary>
    public void Drop(MirrorStep mirror) => metrics.Dropped(mirror.Cluster.Model.Config.Name).Inc();

    public async Task SendAsync(MirrorStep mirror, HttpRequestMessage request, string? traceId)
    {
        var cluster = mirror.Cluster;
        metrics.Sent(cluster.Model.Config.Name).Inc();
        using var limit = new CancellationTokenSource(mirror.Rules.Timeout, time);
        try
        {
            if (identity.Current is not { } credentials || cluster.Pick(hash: null, []) is not { } endpoint)
            {
                return;
            }

            var link = endpoint.AcquireLink(credentials);
            endpoint.Load.Begin(time.GetTimestamp());
            try
            {
                using var response = await link.Streams.SendAsync(request, limit.Token);
                await response.Content.CopyToAsync(Stream.Null, limit.Token);
            }
            finally
            {
                endpoint.Load.End();
                link.Release();
            }
        }
        catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException)
        {
            using var scope = log.BeginTraceScope(traceId);
            log.LogDebug("Mirrored request to {Cluster} failed: {Reason}", cluster.Model.Config.Name, e.Message);
        }
        finally
        {
            request.Dispose();
            mirror.Leave();
        }
    }
}
