using System.IO.Pipelines;
using System.Net;
using Konsul.Mesh.Model.Traffic;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Resilience.Queueing;
using Konsul.Mesh.Proxy.Core.Traffic;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Proxy.Core.Inbound;

/// <summary>Makes a peer's request wait until the app has room for it.</summary>
internal sealed class ConcurrencyStage(ConcurrencyLimiter limiter)
{
    private const string GrpcHealth = "/grpc.health.v1.Health/";

    /// <summary>The flag tells the caller's proxy that it may send any request to another instance.</summary>
    private static readonly LocalReply Overloaded =
        LocalReply.Unavailable(ResponseFlag.UO, "the service is overloaded: the request waited too long at its concurrency limit");

    /// <summary>Sets the request's <see cref="ProxyRequest.AppCall"/> if the limit applies to it.</summary>
    /// <returns>False if <see cref="WaitAsync"/> must follow.</returns>
    public bool TryEnter(ProxyRequest request)
    {
        if (!limiter.IsOn)
        {
            return true;
        }

        var caller = request.Connection.Traffic!.Source;
        var path = request.GetPath(stackalloc char[CallTable.MaxPathLength]);

        // The slots may all be held by the calls on whose behalf a service calls itself.
        if (caller == request.Connection.Service || (request.IsGrpc && path.StartsWith(GrpcHealth, StringComparison.Ordinal)))
        {
            return true;
        }

        request.AppCall = new AppCall
        {
            Route = RouteOf(request, caller, path),
            MayBeLongPoll = request.IsGrpc || request.Method == "GET",
            IsUploading = request.IsStreamed ? request.IsUploading : null,
            Caller = caller,
        };
        return limiter.TryStart(request.AppCall);
    }

    /// <param name="timeout">That of the whole request; zero for none.</param>
    /// <returns>Null when it is the request's turn.</returns>
    public async Task<LocalReply?> WaitAsync(ProxyRequest request, TimeSpan timeout)
    {
        var call = request.AppCall!;

        // A caller that forges the address divides only its own turns. A gateway has removed what its clients forged.
        var client = ForwardedHeaders.FirstOf(request.Header(ForwardedHeaders.For));
        call.Client = client is null ? IPAddress.None : ClientNetwork.Of(client);
        var clientTimeout = GrpcTimeout.SecondsOf(request.Header(GrpcTimeout.Header).ToString());
        call.Timeout = timeout > TimeSpan.Zero ? Math.Min(timeout.TotalSeconds, clientTimeout) : clientTimeout;
        call.HasClientLeft = request.IsStreamed ? request.IsStreamReset : null;

        var decision = new TaskCompletionSource<Admission>();
        var scheduler = EventLoop.Current ?? PipeScheduler.ThreadPool;
        call.OnDecided = admission => scheduler.Schedule(_ => decision.SetResult(admission), state: null);

        var waiting = limiter.Metrics.Waiting(call.Caller);
        limiter.Enqueue(call);
        waiting.Inc();
        var cancellation = request.Aborted.UnsafeRegister(_ => limiter.Cancel(call), state: null);
        var admission = await decision.Task;
        cancellation.Unregister();
        waiting.Dec();
        if (admission == Admission.Admitted)
        {
            return null;
        }

        request.AppCall = null;
        var reply = admission == Admission.Refused ? Overloaded : LocalReply.Canceled;
        limiter.Metrics.Refused(call.Caller).Inc(admission == Admission.Refused ? 1 : 0);
        request.Fail(reply.Flag);
        return reply;
    }

    /// <summary>A long poll often differs from a prompt call only in a parameter, such as Consul's <c>index</c>.</summary>
    private static int RouteOf(ProxyRequest request, string caller, ReadOnlySpan<char> path)
    {
        var hash = new HashCode();
        hash.Add(caller);
        hash.Add(string.GetHashCode(RouteTemplate.Of(request.Method, path, request.IsGrpc, stackalloc char[RouteLimiter.MaxLength])));
        var query = request.Target.Query;
        foreach (var range in query.Split('&'))
        {
            var parameter = query[range];
            hash.Add(string.GetHashCode(parameter.IndexOf('=') is >= 0 and var end ? parameter[..end] : parameter));
        }

        return hash.ToHashCode();
    }
}
