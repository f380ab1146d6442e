using System.Diagnostics.CodeAnalysis;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.ApiClient;
using Konsul.Mesh.Proxy.Control;

namespace Konsul.Mesh.Proxy.NodeAgent.Servers;

/// <summary>The agent's own requests to the servers, and whether the heartbeats find them reachable. Thread-safe.</summary>
[SuppressMessage("Design", "CA1001", Justification = "A lease releases its timer when it expires.")]
internal sealed class ServerClient(ServerPool pool, string node, TimeProvider time)
{
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>The leader ends a node's sessions no sooner than 7 s after its last heartbeat.</summary>
    public static readonly TimeSpan LeaseDuration = TimeSpan.FromSeconds(6.8);

    private volatile CancellationTokenSource _lease = new(LeaseDuration, time);
    private volatile bool _isOnline;
    private volatile bool _isUnreachable;
    private long _leaseStart;
    private ulong _index;

    public Signal Changed { get; } = new();

    /// <summary>The last heartbeat reached a server that has a leader.</summary>
    public bool IsOnline => _isOnline;

    /// <summary>No server responds, so a request would only wait for its timeout.</summary>
    public bool IsUnreachable => _isUnreachable;

    /// <summary>A server responded to the last heartbeat, but could not take it.</summary>
    public bool IsLeaderless { get; private set; }

    /// <summary>Canceled when the heartbeats have failed for so long that the node's locks are about to pass on.</summary>
    public CancellationToken Lease => _lease.Token;

    public string LastError { get; private set; } = "no server has responded yet";

    public DateTimeOffset LastContact { get; private set; }

    /// <summary>The highest index that the servers were seen to have.</summary>
    public ulong Index
    {
        get => Volatile.Read(ref _index);
        set => Volatile.Write(ref _index, value);
    }

    public string? OwnToken => pool.Credential.Secret;

    /// <summary>For <see cref="HeartbeatSender"/>, which records one result at a time.</summary>
    /// <param name="sent">The timestamp of the heartbeat.</param>
    public void RecordSuccess(long sent)
    {
        _leaseStart = Math.Max(_leaseStart, sent);
        if (LeaseDuration - time.GetElapsedTime(_leaseStart) is { Ticks: > 0 } left)
        {
            _lease.CancelAfter(left);
            if (_lease.IsCancellationRequested)
                _lease = new CancellationTokenSource(left, time);
        }

        (LastContact, _isUnreachable, IsLeaderless) = (time.GetUtcNow(), false, false);
        if (!Interlocked.Exchange(ref _isOnline, true))
            Changed.Set();
    }

    public void RecordFailure(BufferedResponse response, bool isUnreachable)
    {
        LastError = response.UnreachableReason ?? response.Text;
        (_isUnreachable, IsLeaderless) = (isUnreachable, !response.IsUnreachable);
        if (Interlocked.Exchange(ref _isOnline, false))
            Changed.Set();
    }

    /// <param name="token">Null for none.</param>
    /// <param name="link">Null for the preferred server.</param>
    /// <param name="maxBytes">A longer response, compressed or not, becomes <see cref="BufferedResponse.TooLarge"/>.</param>
    public async Task<BufferedResponse> SendAsync(
        HttpMethod method, string target, string? token, byte[]? body, TimeSpan timeout, CancellationToken cancellation,
        ServerLink? link = null, int maxBytes = int.MaxValue)
    {
        if (token.AsSpan().ContainsAnyExceptInRange(' ', '~'))
            return BufferedResponse.UnknownToken();
        using var request = ApiCall.Request(method, token is "" ? null : token, body is null ? null : new ByteArrayContent(body));
        request.Options.Set(ServerPool.OwnToken, true);
        request.Headers.TryAddWithoutValidation(ApiContext.AgentHeader, node);
        request.Headers.TryAddWithoutValidation("Accept-Encoding", "gzip");
        try
        {
            var response = Decode(await ApiCall.SendAsync(
                limit => link?.SendAsync(request, target, limit) ?? pool.SendAsync(request, target, limit),
                timeout, pool.TransportTime, cancellation, maxBytes));
            return response.Body.Length > maxBytes ? BufferedResponse.TooLarge() : response;
        }
        catch (HttpRequestException e) when (e.HttpRequestError == HttpRequestError.ConfigurationLimitExceeded)
        {
            return BufferedResponse.TooLarge();
        }
        catch (Exception e) when (e is HttpRequestException or IOException or TimeoutException or ObjectDisposedException)
        {
            cancellation.ThrowIfCancellationRequested();

            // The pool closes a connection whose heartbeats have failed, with the requests that are on it.
            var wasClosed = e.GetBaseException() is ObjectDisposedException or OperationCanceledException && e is not TimeoutException;
            return BufferedResponse.Unreachable(wasClosed ? "the connection was closed before the response" : e.Message);
        }
    }

    public Task<BufferedResponse> GetAsync(string target, string? token, CancellationToken cancellation, int maxBytes = int.MaxValue) =>
        SendAsync(HttpMethod.Get, target, token, null, Timeout, cancellation, maxBytes: maxBytes);

    private BufferedResponse Decode(ServerResponse response)
    {
        var body = ResponseBody.Of(response.Body, response.Header("Content-Encoding"));
        var read = BufferedResponse.Of((int)response.Status, body, response.Header);
        Index = Math.Max(Index, read.Index);
        return read;
    }
}
