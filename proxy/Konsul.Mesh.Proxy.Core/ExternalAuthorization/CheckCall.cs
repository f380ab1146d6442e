using System.Net;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Resilience;
using Konsul.Mesh.Transport.Loops;
using Microsoft.Extensions.Primitives;
using Yarp.ReverseProxy.Forwarder;

namespace Konsul.Mesh.Proxy.Core.ExternalAuthorization;

/// <summary>A call to an authorizer. As a request of its own, it is balanced and retried like any other.</summary>
internal sealed class CheckCall(ProxyRequest original, CheckMessage message, bool isGrpc)
    : ProxyRequest(original.Connection, original.Services)
{
    private const int MaxReplyBytes = 64 * 1024;

    private string _target = message.Target;

    /// <summary>Null unless the last attempt got a response.</summary>
    public CheckReply? Reply { get; private set; }

    /// <summary>A check has no side effects, so once it is routed it counts as a GET without a body, which may be repeated.</summary>
    public override string Method => Cluster is null ? message.Method : "GET";

    public override long? BodyLength => 0;

    public override NormalizedTarget Target => new(message.Target);

    public override string Protocol => original.Protocol;

    public override IPAddress? Client => original.Client;

    public override IEnumerable<KeyValuePair<string, StringValues>> Headers =>
        message.Fields.Select(h => KeyValuePair.Create(h.Name, new StringValues(h.Value)));

    public override bool IsGrpc => isGrpc;

    public override bool IsUpgrade => false;

    public override bool IsFromHttp2 => false;

    public override bool IsStreamed => false;

    public override bool CanReplay => true;

    public override CancellationToken Aborted => original.Aborted;

    public override StringValues ResponseHeader(string name) => Reply?.Fields.ValueOf(name);

    public override string? QueryValue(string name) => QueryText.First(Target.Query.ToString(), name);

    public override IHeaderEditor EditHeaders() => new FieldListEditor(message.Fields);

    public override void RewriteTarget(string target) => _target = target;

    public override void EditSentTarget(Func<string, string> edit) => RewriteTarget(edit(_target));

    public override void EditResponse(Action<IHeaderEditor> edit)
    {
        // An affinity cookie has no client to keep it.
    }

    public override async PooledTask<AttemptResult> SendAsync(AppClient? app, RequestTimeouts? timeouts)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(Aborted, timeouts?.Attempt ?? default);
        var hasResponse = false;
        Reply = null;
        try
        {
            using var response = await (app is null && Attempts.Hedge is { } hedge
                ? hedge.SendAsync(
                    (link, token) => link.InvokerFor(isGrpc).SendAsync(Create(), token), static r => (int)r.StatusCode, limit.Token)
                : (app ?? Attempts.Link.InvokerFor(isGrpc)).SendAsync(Create(), limit.Token));
            var (status, fields) = ((int)response.StatusCode, ParsedResponse.FieldsOf(response));
            var grpcStatus = RetryRules.GrpcStatusOf(fields);
            hasResponse = true;
            if (AcceptResponse(status, app is null ? fields.ValueOf(HeaderRules.ResponseFlags) : null, grpcStatus, hasLength: true))
            {
                // Over HTTP the head decides, whatever becomes of the body.
                Reply = isGrpc ? null : new(status, fields);
                var body = await ReadAsync(response.Content, limit.Token);
                Reply = new(status, fields, body, TrailingGrpcStatus = grpcStatus ?? GrpcStatus.OfTrailers(response));
            }

            return new(ForwarderError.None) { HasResponse = true };
        }
        catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException)
        {
            return new(hasResponse ? ForwarderError.ResponseBodyDestination : ForwarderError.Request, e)
            {
                HasResponse = hasResponse,
                HasStarted = Reply is not null,
                IsClientGone = Aborted.IsCancellationRequested,
            };
        }
    }

    protected override StringValues Field(string name) => message.Fields.ValueOf(name);

    protected override void AbortClient() => ((Requests.IActiveRequest)original).Abort(Flag);

    private static async PooledTask<byte[]?> ReadAsync(HttpContent content, CancellationToken cancellation)
    {
        await using var stream = await content.ReadAsStreamAsync(cancellation);
        var (buffer, length) = (new byte[512], 0);
        while (await stream.ReadAsync(buffer.AsMemory(length), cancellation) is > 0 and var read)
        {
            if ((length += read) > MaxReplyBytes)
                return null;
            if (length == buffer.Length)
                Array.Resize(ref buffer, Math.Min(4 * length, MaxReplyBytes + 1));
        }

        return buffer[..length];
    }

    private HttpRequestMessage Create()
    {
        var request = new HttpRequestMessage(new HttpMethod(message.Method), RequestTarget.OriginOf(PeerLink.PeerPrefix))
        {
            Content = message is { Body.IsEmpty: true, ContentType: null } ? null : new ReadOnlyMemoryContent(message.Body),
        };
        request.Content?.Headers.ContentLength = message.Body.Length;
        if (message.ContentType is not null)
            request.Content!.Headers.TryAddWithoutValidation("Content-Type", message.ContentType);
        request.SetSendOptions(new() { Fields = message.Fields, PathAndQuery = _target });
        return request;
    }
}
