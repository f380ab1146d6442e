using System.IO.Compression;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Proxy.Control;

namespace Konsul.Mesh.Proxy.NodeAgent.Servers;

/// <summary>The agent's own requests to the servers, and whether the heartbeats find them reachable. Thread-safe.</summary>
internal sealed class ServerClient(ServerPool pool, string node, TimeProvider time)
{
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan HeartbeatTimeout = TimeSpan.FromSeconds(3);

    private volatile int _failures = 1;
    private volatile int _silences;
    private ulong _index;

    public Signal Changed { get; } = new();

    /// <summary>The last heartbeat reached a server that has a leader.</summary>
    public bool IsOnline => _failures == 0;

    /// <summary>No server responds, so a request would only wait for its timeout.</summary>
    public bool IsUnreachable => _silences >= Math.Max(2, pool.Addresses.Count);

    public string LastError { get; private set; } = "no server has responded yet";

    public DateTimeOffset LastContact { get; private set; }

    /// <summary>The highest index that the servers were seen to have.</summary>
    public ulong Index
    {
        get => Volatile.Read(ref _index);
        set => Volatile.Write(ref _index, value);
    }

    public string? OwnToken => pool.Credential.Secret;

    /// <summary>Sends with the agent's token. After a fault the next heartbeat goes to another server.</summary>
    public async Task<BufferedResponse> HeartbeatAsync(string target, byte[] body, CancellationToken cancellation)
    {
        var reason = await pool.EnsureTrustAsync(cancellation);
        var (link, credential) = (pool.Link(pool.Preferred), pool.Credential);
        var response = reason is not null
            ? BufferedResponse.Unreachable(reason)
            : await SendAsync(HttpMethod.Put, target, credential.Secret, body, IsOnline ? HeartbeatTimeout : Timeout, cancellation);
        if (response.Status == 403)
            credential.Reject();
        var wasOnline = IsOnline;
        (_failures, _silences) = (response.Status >= 500 ? _failures + 1 : 0, response.IsUnreachable ? _silences + 1 : 0);
        if (IsOnline)
            LastContact = time.GetUtcNow();
        else
            LastError = response.Text.Replace("No server is reachable: ", "", StringComparison.Ordinal);

        // One missing leader may be an election. Closing the link also moves the watches.
        if (response.IsUnreachable || _failures > 1 || response.Status == 404)
            pool.Reset(link);
        if (wasOnline != IsOnline)
            Changed.Set();
        return response;
    }

    /// <param name="token">Null for none.</param>
    public async Task<BufferedResponse> SendAsync(
        HttpMethod method, string target, string? token, byte[]? body, TimeSpan timeout, CancellationToken cancellation)
    {
        using var request = new HttpRequestMessage(method, (Uri?)null) { Content = body is null ? null : new ByteArrayContent(body) };
        request.Options.Set(ServerPool.OwnToken, true);
        request.Headers.TryAddWithoutValidation(ApiContext.AgentHeader, node);
        request.Headers.TryAddWithoutValidation("Accept-Encoding", "gzip");
        if (token is { Length: > 0 } && !token.AsSpan().ContainsAnyExceptInRange(' ', '~'))
            request.Headers.TryAddWithoutValidation(AclCredential.Header, token);
        else if (token is { Length: > 0 })
            return BufferedResponse.Error(403, Api.Authorization.AclCaller.NotFound);
        using var deadline = new CancellationTokenSource(timeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellation);
        try
        {
            using var response = await pool.SendAsync(request, target, either.Token);
            return await ReadAsync(response, either.Token);
        }
        catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException or ObjectDisposedException)
        {
            cancellation.ThrowIfCancellationRequested();
            return BufferedResponse.Unreachable(deadline.IsCancellationRequested ? $"timeout after {timeout.TotalSeconds:0} s" : e.Message);
        }
    }

    public Task<BufferedResponse> GetAsync(string target, string? token, CancellationToken cancellation) =>
        SendAsync(HttpMethod.Get, target, token, null, Timeout, cancellation);

    private async Task<BufferedResponse> ReadAsync(HttpResponseMessage response, CancellationToken cancellation)
    {
        var body = await response.Content.ReadAsByteArrayAsync(cancellation);
        if (response.Content.Headers.ContentEncoding.Contains("gzip"))
        {
            using var plain = new MemoryStream();
            using (var gzip = new GZipStream(new MemoryStream(body), CompressionMode.Decompress))
                gzip.CopyTo(plain);
            body = plain.ToArray();
        }

        var read = BufferedResponse.Of((int)response.StatusCode, body, name =>
            response.Headers.NonValidated.TryGetValues(name, out var value)
                || response.Content.Headers.NonValidated.TryGetValues(name, out value)
                ? value.ToString()
                : null);
        Index = Math.Max(Index, read.Index);
        return read;
    }
}
