using System.Text;
using Google.Protobuf;
using Grpc.Core;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.InFlight;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Etcd.Protocol;

namespace Konsul.Mesh.Server.Features.EtcdGateway;

/// <summary>
/// <c>/v3/*</c>: etcd's JSON gateway. Of its streaming calls, a lease keep-alive returns one response, and a watch one per line.
/// </summary>
internal sealed class EtcdJsonEndpoints(EtcdApi face, CancellationToken draining) : IEndpoints
{
    /// <summary>A 512 KiB value in base64, plus the envelope.</summary>
    private const int MaxBody = 1024 * 1024;

    // Strict: a name that was mistyped must not turn one condition into another.
    private static readonly JsonParser Parser = new(new JsonParser.Settings(recursionLimit: 32));

    private delegate Task<TResponse> Work<TRequest, TResponse>(TRequest request, EtcdPrincipal principal, CancellationToken stop);

    public IEnumerable<ApiRoute> Routes =>
    [
        Route<PutRequest, PutResponse>("/v3/kv/put", face.Keys.PutAsync),
        Route<RangeRequest, RangeResponse>("/v3/kv/range", face.Keys.RangeAsync),
        Route<DeleteRangeRequest, DeleteRangeResponse>("/v3/kv/deleterange", face.Keys.DeleteAsync),
        Route<TxnRequest, TxnResponse>("/v3/kv/txn", face.Keys.TxnAsync),
        Route<CompactionRequest, CompactionResponse>("/v3/kv/compaction", face.Keys.CompactAsync),
        Route("/v3/watch", WatchAsync),
        Route<LeaseGrantRequest, LeaseGrantResponse>("/v3/lease/grant", face.Leases.GrantAsync),
        Route<LeaseRevokeRequest, LeaseRevokeResponse>("/v3/lease/revoke", face.Leases.RevokeAsync),
        Route<LeaseRevokeRequest, LeaseRevokeResponse>("/v3/kv/lease/revoke", face.Leases.RevokeAsync),
        Route("/v3/lease/keepalive", KeepAliveAsync),
        Route<LeaseTimeToLiveRequest, LeaseTimeToLiveResponse>("/v3/lease/timetolive", face.Leases.TimeToLiveAsync),
        Route<LeaseTimeToLiveRequest, LeaseTimeToLiveResponse>("/v3/kv/lease/timetolive", face.Leases.TimeToLiveAsync),
        Route<LeaseLeasesRequest, LeaseLeasesResponse>("/v3/lease/leases", face.Leases.ListAsync, RouteRule.Filtered),
        Route<LeaseLeasesRequest, LeaseLeasesResponse>("/v3/kv/lease/leases", face.Leases.ListAsync, RouteRule.Filtered),
    ];

    private static ApiRoute Route<TRequest, TResponse>(string path, Work<TRequest, TResponse> work, RouteRule? rule = null)
        where TRequest : IMessage, new()
        where TResponse : IMessage =>
        Route(path, async context =>
        {
            var response = await work(await ReadAsync<TRequest>(context), PrincipalOf(context), context.Aborted);
            await context.JsonAsync(new SteppedBody(output => EtcdJson.Message(response, output)));
        }, rule);

    private static ApiRoute Route(string path, ApiHandler handler, RouteRule? rule = null) =>
        new ApiRoute(path) { MaxBody = MaxBody, Namespaced = true, BareToken = true, Around = Guard }.Post(rule ?? RouteRule.Handler, handler);

    private static EtcdPrincipal PrincipalOf(ApiContext context) => new(context.Namespace, context.Access, context.Memory);

    /// <summary>Writes errors, including token errors, in the format of etcd's gateway.</summary>
    private static ApiHandler Guard(ApiHandler handler) => async context =>
    {
        try
        {
            await handler(context);
        }
        catch (RpcException e)
        {
            await RefuseAsync(context, e.Status);
        }
        catch (ApiException e) when (e.Status != 413)
        {
            await RefuseAsync(context, EtcdErrors.Of(e).Status);
        }
    };

    private static async Task<T> ReadAsync<T>(ApiContext context)
        where T : IMessage, new()
    {
        var body = await context.BodyAsync();
        try
        {
            return body.IsEmpty ? new T() : Parser.Parse<T>(Encoding.UTF8.GetString(body.Span));
        }
        catch (Exception e) when (e is InvalidJsonException or InvalidProtocolBufferException)
        {
            throw EtcdErrors.Invalid(e.Message);
        }
    }

    private async Task KeepAliveAsync(ApiContext context)
    {
        var request = await ReadAsync<LeaseKeepAliveRequest>(context);
        var response = await face.Leases.KeepAliveAsync(request, PrincipalOf(context), context.Aborted);
        await context.JsonAsync(new SteppedBody(output => EtcdJson.Line(response, output)));
    }

    private async Task WatchAsync(ApiContext context)
    {
        var request = (await ReadAsync<WatchRequest>(context)).CreateRequest ?? throw EtcdErrors.Invalid("create_request is missing");
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(context.Aborted, draining);
        context.Blocked = true;
        try
        {
            await face.Watcher.RunAsync(request, PrincipalOf(context), SendAsync, stop.Token);
        }
        catch (OperationCanceledException) when (!context.Aborted.IsCancellationRequested)
        {
            // The server is draining; the client will retry on another one.
        }

        async Task SendAsync(WatchResponse response)
        {
            if (!context.Http.Response.HasStarted)
                context.Http.Response.ContentType = "application/json";
            var output = context.Http.Response.BodyWriter;
            foreach (var _ in EtcdJson.Line(response, output))
            {
                if (output.UnflushedBytes > RequestMemory.SmallResultBytes)
                    await output.FlushAsync(stop.Token);
            }

            await output.FlushAsync(stop.Token);
        }
    }

    private static Task RefuseAsync(ApiContext context, Status status) => context.JsonAsync(
        w =>
        {
            w.WriteStartObject();
            w.WriteString("error", status.Detail);
            w.WriteNumber("code", (int)status.StatusCode);
            w.WriteString("message", status.Detail);
            w.WriteEndObject();
        },
        status.StatusCode switch
        {
            StatusCode.Unauthenticated => 401,
            StatusCode.PermissionDenied => 403,
            StatusCode.NotFound => 404,
            StatusCode.FailedPrecondition => 412,
            StatusCode.ResourceExhausted => 429,
            StatusCode.Unavailable => 503,
            _ => 400,
        });
}
