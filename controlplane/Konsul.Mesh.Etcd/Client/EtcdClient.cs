using Grpc.Core;
using Konsul.Mesh.Etcd.Protocol;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Etcd.Client;

/// <summary>
/// An etcd client with endpoint failover. Each call is one attempt with a deadline; after an endpoint-specific failure the next call uses
/// the next endpoint. Responses from a different etcd cluster are rejected. Thread-safe.
/// </summary>
internal sealed class EtcdClient : IDisposable
{
    private readonly EtcdConnectionOptions _options;
    private readonly ILogger _logger;
    private readonly Endpoint[] _endpoints;
    private readonly SemaphoreSlim _login = new(1);
    private int _current;
    private ulong _clusterId;
    private string? _token;

    public EtcdClient(EtcdConnectionOptions options, ILogger logger)
    {
        (_options, _logger) = (options, logger);
        _endpoints = options.Endpoints.Select(e => new Endpoint(e, options)).ToArray();
        if (_endpoints.Length == 0)
        {
            throw new ArgumentException("At least one etcd endpoint is required.", nameof(options));
        }
    }

    public IReadOnlyList<Endpoint> Endpoints => _endpoints;

    public Task<RangeResponse> RangeAsync(RangeRequest request, CancellationToken stop, TimeSpan? timeout = null) =>
        CallAsync((e, o) => e.Store.RangeAsync(request, o), r => r.Header, timeout, stop);

    public Task<PutResponse> PutAsync(PutRequest request, CancellationToken stop) =>
        CallAsync((e, o) => e.Store.PutAsync(request, o), r => r.Header, null, stop);

    public Task<DeleteRangeResponse> DeleteAsync(DeleteRangeRequest request, CancellationToken stop) =>
        CallAsync((e, o) => e.Store.DeleteRangeAsync(request, o), r => r.Header, null, stop);

    public Task<TxnResponse> TxnAsync(TxnRequest request, CancellationToken stop, TimeSpan? timeout = null) =>
        CallAsync((e, o) => e.Store.TxnAsync(request, o), r => r.Header, timeout, stop);

    public Task<CompactionResponse> CompactAsync(CompactionRequest request, CancellationToken stop) =>
        CallAsync((e, o) => e.Store.CompactAsync(request, o), r => r.Header, null, stop);

    public Task<LeaseGrantResponse> GrantAsync(TimeSpan ttl, CancellationToken stop)
    {
        var request = new LeaseGrantRequest { TTL = (long)Math.Ceiling(ttl.TotalSeconds) };
        return CallAsync((e, o) => e.Leases.LeaseGrantAsync(request, o), r => r.Header, null, stop);
    }

    public Task<LeaseRevokeResponse> RevokeAsync(long lease, TimeSpan timeout, CancellationToken stop) =>
        CallAsync((e, o) => e.Leases.LeaseRevokeAsync(new LeaseRevokeRequest { ID = lease }, o), r => r.Header, timeout, stop);

    public Task<StatusResponse> StatusAsync(Endpoint endpoint, CancellationToken stop) =>
        WithLoginAsync(endpoint, (e, o) => e.Maintenance.StatusAsync(new StatusRequest(), o), null, stop);

    /// <summary>One renewal on a stream of its own.</summary>
    /// <returns>The new time to live in seconds; 0 when the lease is gone.</returns>
    public async Task<long> KeepAliveAsync(long lease, TimeSpan timeout, CancellationToken stop)
    {
        var endpoint = _endpoints[Volatile.Read(ref _current)];
        try
        {
            using var call = endpoint.Leases.LeaseKeepAlive(Options(timeout, stop, needsLeader: true));
            await WriteAsync(call.RequestStream, new LeaseKeepAliveRequest { ID = lease });
            if (!await call.ResponseStream.MoveNext(stop))
            {
                throw new RpcException(new Status(StatusCode.Unavailable, "The stream ended without a response."));
            }

            Check(endpoint, call.ResponseStream.Current.Header);
            return Math.Max(0, call.ResponseStream.Current.TTL);
        }
        catch (RpcException e) when (!stop.IsCancellationRequested)
        {
            await AfterFailureAsync(endpoint, e, stop);
            throw;
        }
    }

    /// <summary>Watches until the stream breaks, handling one response at a time. Always ends with an exception.</summary>
    public async Task WatchAsync(IEnumerable<WatchCreateRequest> watches, Func<WatchResponse, ValueTask> handle, CancellationToken stop)
    {
        var endpoint = _endpoints[Volatile.Read(ref _current)];
        try
        {
            using var call = new Watch.WatchClient(endpoint.Invoker).Watch(Options(null, stop, needsLeader: true));
            foreach (var create in watches)
            {
                await WriteAsync(call.RequestStream, new WatchRequest { CreateRequest = create });
            }

            while (await call.ResponseStream.MoveNext(stop))
            {
                Check(endpoint, call.ResponseStream.Current.Header);
                await handle(call.ResponseStream.Current);
            }

            throw new RpcException(new Status(StatusCode.Unavailable, "The stream ended."));
        }
        catch (RpcException e) when (!stop.IsCancellationRequested)
        {
            await AfterFailureAsync(endpoint, e, stop);
            throw;
        }
    }

    public void Dispose()
    {
        Array.ForEach(_endpoints, e => e.Dispose());
        _login.Dispose();
    }

    /// <summary>Grpc.Net.Client throws the transport's own exception from a write that fails. Callers expect a status.</summary>
    private static async Task WriteAsync<T>(IClientStreamWriter<T> stream, T message)
    {
        try
        {
            await stream.WriteAsync(message);
        }
        catch (Exception e) when (e is not RpcException)
        {
            throw new RpcException(new Status(StatusCode.Unavailable, $"The stream ended before the request was sent: {e.Message}", e));
        }
    }

    private async Task<T> CallAsync<T>(
        Func<Endpoint, CallOptions, AsyncUnaryCall<T>> call, Func<T, ResponseHeader> header, TimeSpan? timeout, CancellationToken stop)
        where T : class
    {
        var endpoint = _endpoints[Volatile.Read(ref _current)];
        try
        {
            var answer = await WithLoginAsync(endpoint, call, timeout, stop);
            Check(endpoint, header(answer));
            return answer;
        }
        catch (RpcException e) when (!stop.IsCancellationRequested)
        {
            FailOver(endpoint, e);
            throw;
        }
    }

    private async Task<T> WithLoginAsync<T>(
        Endpoint endpoint, Func<Endpoint, CallOptions, AsyncUnaryCall<T>> call, TimeSpan? timeout, CancellationToken stop)
    {
        var limit = timeout is { } own && own < _options.CallTimeout ? own : _options.CallTimeout;
        if (_options.User is not null && Volatile.Read(ref _token) is null)
        {
            await LogInAsync(endpoint, null, stop);
        }

        var token = Volatile.Read(ref _token);
        try
        {
            return await call(endpoint, Options(limit, stop)).ResponseAsync;
        }
        catch (RpcException e) when (_options.User is not null && CallFaults.WantsLogin(e))
        {
            await LogInAsync(endpoint, token, stop);
            return await call(endpoint, Options(limit, stop)).ResponseAsync;
        }
    }

    /// <summary>Logs in once for all concurrent callers whose token <paramref name="bad"/> was rejected.</summary>
    private async Task LogInAsync(Endpoint endpoint, string? bad, CancellationToken stop)
    {
        await _login.WaitAsync(stop);
        try
        {
            if (Volatile.Read(ref _token) is { } token && token != bad)
            {
                return;
            }

            var request = new AuthenticateRequest { Name = _options.User, Password = _options.Password ?? "" };
            Volatile.Write(ref _token, null);
            var answer = await new Auth.AuthClient(endpoint.Invoker)
                .AuthenticateAsync(request, Options(_options.CallTimeout, stop)).ResponseAsync;
            Volatile.Write(ref _token, answer.Token);
        }
        catch (RpcException e) when (e.Status.Detail.Contains("authentication is not enabled", StringComparison.Ordinal))
        {
            _logger.LogWarning("An etcd user is configured, but etcd has authentication disabled and accepts any client");
            Volatile.Write(ref _token, "");
        }
        finally
        {
            _login.Release();
        }
    }

    private CallOptions Options(TimeSpan? timeout, CancellationToken stop, bool needsLeader = false)
    {
        var headers = new Metadata();
        if (Volatile.Read(ref _token) is { Length: > 0 } token)
        {
            headers.Add("token", token);
        }

        if (needsLeader)
        {
            // A member that is cut off from the others would otherwise keep the stream open and say nothing.
            headers.Add("hasleader", "true");
        }

        // Grpc.Net.Client measures deadlines against the system clock.
        return new CallOptions(headers, timeout is { } limit ? (TimeProvider.System.GetUtcNow() + limit).UtcDateTime : null, stop);
    }

    private void Check(Endpoint endpoint, ResponseHeader? header)
    {
        var id = header?.ClusterId ?? 0;
        var known = Interlocked.CompareExchange(ref _clusterId, id, 0);
        if (id == 0)
        {
            throw new RpcException(new Status(StatusCode.Unimplemented, "The response has no etcd header."));
        }

        if (known != 0 && known != id)
        {
            throw new RpcException(new Status(
                StatusCode.Unavailable, $"{endpoint.Address} belongs to etcd cluster {id:x}, expected {known:x}."));
        }
    }

    private async Task AfterFailureAsync(Endpoint endpoint, RpcException e, CancellationToken stop)
    {
        FailOver(endpoint, e);
        if (_options.User is not null && CallFaults.WantsLogin(e))
        {
            await LogInAsync(endpoint, Volatile.Read(ref _token), stop);
        }
    }

    private void FailOver(Endpoint endpoint, RpcException e)
    {
        if (_endpoints.Length == 1 || CallFaults.Of(e) is not (CallFault.Unavailable or CallFault.NotEtcd))
        {
            return;
        }

        var at = Array.IndexOf(_endpoints, endpoint);
        if (Interlocked.CompareExchange(ref _current, (at + 1) % _endpoints.Length, at) == at)
        {
            _logger.LogWarning(
                "etcd at {Address} is unavailable, trying the next endpoint: {Reason}", endpoint.Address, CallFaults.Text(e));
        }
    }
}
