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
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Outbound;

/// <summary>
/// Request mirroring. The copies are sent after the original request has completed and their responses are discarded. The number and size
/// of copies are limited, and so is the memory of all of them together.
/// </summary>
internal sealed class RequestMirror(IdentityState identity, BufferBudget buffers, MirrorMetrics metrics, TimeProvider time, ILogger log)
{
    private readonly MirrorMemory _memory = new(buffers);

    /// <summary>
    /// Draws the request's sample, because only a request that is copied needs its <c>HttpContext</c> and its body stream. Ask this after
    /// all other reasons to fall back.
    /// </summary>
    /// <param name="mirrors">Null for a rule without any.</param>
    public static bool NeedsGeneralPath(MirrorSet? mirrors, ProxyRequest request) =>
        mirrors is not null && mirrors.Copies(SampleOf(request, mirrors));

    /// <summary>A request that has stayed on the fast path was found not to be copied.</summary>
    public static bool Copies(MirrorSet mirrors, ProxyRequest request) =>
        GeneralPath.Serves(request) && mirrors.Copies(SampleOf(request, mirrors));

    /// <summary>Gives the client the response from <paramref name="send"/>, and then sends the copies.</summary>
    public async Task ForwardAndMirrorAsync(ProxyRequest request, MirrorSet mirrors, Func<PooledTask<LocalReply?>> send)
    {
        var context = GeneralPath.Require(request, "Mirroring");
        var waiting = new Queue<MirrorStep>(Upgrade.IsRequested(context) ? [] : mirrors.Taking(SampleOf(request, mirrors)).Where(TryEnter));
        var body = waiting.Count > 0 ? RecordBody(context, waiting.Max(mirror => mirror.Rules.MaxBodyBytes)) : null;
        List<Task> sending = [];
        try
        {
            await context.RespondAsync(send());
            context.Trace?.Inject(context.EditHeaders());
            while (waiting.TryPeek(out var mirror))
            {
                if (TrySend(mirror, context, body) is { } sent)
                {
                    sending.Add(sent);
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

            if (body is not null)
            {
                _ = ReleaseAfterAsync(sending, body);
            }
        }
    }

    private static async Task ReleaseAfterAsync(List<Task> sending, MirroredBody body)
    {
        await Task.WhenAll(sending).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        body.Release();
    }

    private static int SampleOf(ProxyRequest request, MirrorSet mirrors) => request.MirrorSample ??= mirrors.DrawSample();

    private static string NameOf(MirrorStep mirror) => mirror.Cluster.Model.Config.Name;

    /// <summary>About what a copy holds besides its body: the strings of its head, and a connection or a stream.</summary>
    private static long CostOfCopy(RequestContext context)
    {
        var headChars = context.RawTarget.Length + context.RequestHeaders.Sum(header => header.Key.Length + header.Value.ToString().Length);
        return BufferBudget.SocketCost + (sizeof(char) * headChars);
    }

    /// <summary>The request as it was forwarded.</summary>
    private static HttpRequestMessage Copy(RequestContext context, HttpContent? body)
    {
        var copy = new HttpRequestMessage(HttpMethod.Parse(context.Method), RequestTarget.OriginOf(PeerLink.PeerPrefix))
        {
            Content = body,
        };
        var fields = HeaderCopier.CopyRequest(context.RequestHeaders, copy);
        if (HeaderRules.WantsTrailers(context.RequestHeaders))
        {
            fields.Add("TE", "trailers");
        }

        copy.SetSendOptions(new SendOptions { Fields = fields, PathAndQuery = context.RawTarget });
        return copy;
    }

    /// <returns>Null for a request without a body.</returns>
    private MirroredBody? RecordBody(RequestContext context, int limit)
    {
        if (!context.Body.Exists)
        {
            return null;
        }

        var body = new MirroredBody(context.Http.Request.Body, limit, buffers, _memory);
        context.Http.Request.Body = body;
        return body;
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

    /// <returns>Null if the body is incomplete or too large for the mirror, or if memory is short.</returns>
    private Task? TrySend(MirrorStep mirror, RequestContext context, MirroredBody? body)
    {
        var content = body?.TryCreateCopy();
        var isBodyKept = body is null || (content is not null && body.KeptBytes <= mirror.Rules.MaxBodyBytes);
        if (!isBodyKept)
        {
            return null;
        }

        var copy = Copy(context, content);
        var cost = CostOfCopy(context);
        return _memory.TryReserve(cost) ? SendAsync(mirror, copy, cost, context.IsGrpc, context.TraceId) : null;
    }

    /// <param name="reserved">The memory to release when it ends.</param>
    private async Task SendAsync(MirrorStep mirror, HttpRequestMessage copy, long reserved, bool isGrpc, string? traceId)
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
            _memory.Release(reserved);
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
