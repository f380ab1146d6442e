using System.Globalization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Http.Blocking;
using Konsul.Mesh.Proxy.NodeAgent.Servers;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.NodeAgent.Cache;

/// <summary>Serves catalog, health and KV reads from the cache, with Consul's blocking semantics, and marks stale responses.</summary>
internal sealed class CachedReads(
    WatchCache cache, TokenCache tokens, ServerClient servers, IReadOnlyList<IOfflineSource> offline, AgentMetrics metrics,
    TimeProvider time)
{
    private static readonly string[] Outcomes = ["hit", "miss", "stale", "error"];
    private static readonly TimeSpan StalePollInterval = TimeSpan.FromSeconds(5);

    /// <summary>At an edge site a KV read does not wait for a link that is known to be failing, or overtake queued writes.</summary>
    public Func<ClientRequest, bool> PrefersOffline { get; init; } = _ => false;

    /// <summary>A list over several datacenters has only the local index, so it cannot be watched.</summary>
    public static bool IsCacheable(HttpContext http, ClientRequest request) => HttpMethods.IsGet(http.Request.Method)
        && (request.IsKv || request.IsUnder("/v1/health/")
            || (request.IsUnder("/v1/catalog/") && request.Path != "/v1/catalog/datacenters"))
        && !request.Query.Has("consistent") && !request.Query.Has("max_stale") && !request.Query.Has("datacenters")
        && !request.Query.Has("resolve") // The response holds secrets.
        && CacheDirectives.Parse(http.Request.Headers.CacheControl.ToString()) is { NoCache: false, MaxAge: null or { Ticks: > 0 } };

    /// <returns>False, with nothing sent, if the response is too large to hold.</returns>
    public async Task<bool> TryHandleAsync(HttpContext http, ClientRequest request, CancellationToken closing)
    {
        var options = ReadOptions.Parse(request.Query);
        var result = options.MinIndex == 0
            ? (await ReadAsync(request, options, TimeSpan.Zero, http.RequestAborted)).Result
            : await BlockAsync(request, options, http.RequestAborted, closing);
        if (result.Response.IsTooLarge)
            return false;

        var directives = CacheDirectives.Parse(http.Request.Headers.CacheControl.ToString());
        if (result.Outcome == CacheOutcome.Stale && result.Age > (directives.StaleIfError ?? directives.MaxAge))
            result = new CacheResult(BufferedResponse.Unreachable(servers.LastError), CacheOutcome.Error);

        metrics.CacheRequests.With(Outcomes[(int)result.Outcome]).Inc();
        if (result.Outcome != CacheOutcome.Error)
        {
            var (headers, isStale) = (http.Response.Headers, result.Outcome == CacheOutcome.Stale);
            var age = (long)Math.Max(result.Age.TotalMilliseconds, 0);
            headers["X-Cache"] = result.Outcome == CacheOutcome.Miss ? "MISS" : "HIT";
            headers.Age = (age / 1000).ToString(CultureInfo.InvariantCulture);
            headers["X-Consul-LastContact"] = age.ToString(CultureInfo.InvariantCulture);
            headers["X-Consul-KnownLeader"] = isStale ? "false" : "true";
            if (isStale)
                headers["X-Konsul-Stale"] = "true";
        }

        await result.Response.WriteToAsync(http.Response);
        return true;
    }

    private async Task<CacheResult> BlockAsync(
        ClientRequest request, ReadOptions options, CancellationToken aborted, CancellationToken closing)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(aborted, closing);
        var started = time.GetTimestamp();
        BufferedResponse? first = null;
        try
        {
            while (true)
            {
                List<Task> changes = [servers.Changed.Next, .. offline.Select(source => source.Changed)];
                var (result, changed) = await ReadAsync(request, options, options.Wait - time.GetElapsedTime(started), either.Token);
                var (response, left) = (result.Response, options.Wait - time.GetElapsedTime(started));
                var isAhead = result.Outcome != CacheOutcome.Stale && options.MinIndex > servers.Index;
                if (changed is null || left <= TimeSpan.Zero || response.Index == 0 || response.Index > options.MinIndex || isAhead
                    || !(first ??= response).Body.HasSameContent(response.Body))
                {
                    return result;
                }

                await Signal.WaitAsync([changed, .. changes], left, time, either.Token);
            }
        }
        catch (OperationCanceledException) when (!aborted.IsCancellationRequested)
        {
            return new CacheResult(BufferedResponse.Error(new ApiException(503, "The agent is shutting down")), CacheOutcome.Error);
        }
    }

    /// <returns>The result, and a task for its next change; null if the server has done the waiting.</returns>
    private async ValueTask<(CacheResult Result, Task? Changed)> ReadAsync(
        ClientRequest request, ReadOptions options, TimeSpan wait, CancellationToken cancellation)
    {
        var entry = cache.Open(request.Target, request.Token);
        var changed = entry.Changed.Next;
        tokens.Prefetch(request.Token);

        // Locks rely on Consul's default for KV, a read from the leader. The entry is only their fallback.
        CacheResult result;
        var allowsStale = options.Consistency == "stale";
        if ((request.IsKv && PrefersOffline(request)) || (allowsStale && !servers.IsOnline))
        {
            result = cache.Fallback(entry, BufferedResponse.Unreachable(servers.LastError));
        }
        else if (request.IsKv && options is { Consistency: "leader", Cached: false } && !servers.IsUnreachable)
        {
            var response = await ForwardAsync(request, options.MinIndex, wait, cancellation);
            if (!response.IsTransient)
                return (new CacheResult(response, CacheOutcome.Miss), null);
            result = cache.Fallback(entry, response);
            changed = Task.Delay(TimeSpan.FromSeconds(1), time, cancellation);
        }
        else
        {
            result = await cache.ReadAsync(entry, request.Token, cancellation);
            if (entry.IsEvicted && result.Outcome == CacheOutcome.Miss
                && result.Response.Index is > 0 and var index && index <= options.MinIndex)
                return (result with { Response = await ForwardAsync(request, options.MinIndex, wait, cancellation) }, null);
        }

        // The cache is filled through the leader. Without one, any server can serve what the agent was not watching.
        if (allowsStale && !servers.IsUnreachable
            && (result.Outcome == CacheOutcome.Error || (result.Outcome == CacheOutcome.Stale && servers.IsLeaderless)))
        {
            changed = result.Outcome == CacheOutcome.Error ? Task.Delay(StalePollInterval, time, cancellation) : changed;
            result = await ReadStaleAsync(request, result, cancellation);
        }

        return (result.Outcome is CacheOutcome.Stale or CacheOutcome.Error ? await OfflineAsync(request, result) : result, changed);
    }

    private async Task<CacheResult> ReadStaleAsync(ClientRequest request, CacheResult cached, CancellationToken cancellation)
    {
        var separator = request.Target == request.Path ? '?' : '&';
        var response = await servers.GetAsync($"{request.Target}{separator}stale", request.Token, cancellation, cache.MaxResponseBytes);
        var age = servers.LastContact == default ? cached.Age : time.GetUtcNow() - servers.LastContact;
        return response.IsTransient ? cached
            : response.Status is not (200 or 404) ? new CacheResult(response, CacheOutcome.Miss)
            : response.Index < cached.Response.Index ? cached
            : new CacheResult(response, CacheOutcome.Stale, age);
    }

    private Task<BufferedResponse> ForwardAsync(ClientRequest request, ulong index, TimeSpan wait, CancellationToken cancellation)
    {
        var separator = request.Target == request.Path ? '?' : '&';
        var milliseconds = Math.Max(1, (long)wait.TotalMilliseconds);
        var target = index == 0 ? request.Target : $"{request.Target}{separator}index={index}&wait={milliseconds}ms";
        var timeout = TimeSpan.FromMilliseconds(milliseconds * 1.1) + ServerClient.Timeout;
        return servers.SendAsync(HttpMethod.Get, target, request.Token, null, timeout, cancellation, maxBytes: cache.MaxResponseBytes);
    }

    private async Task<CacheResult> OfflineAsync(ClientRequest request, CacheResult result)
    {
        if (tokens.IsRevoked(request.Token))
            return new CacheResult(BufferedResponse.UnknownToken(), CacheOutcome.Error);
        foreach (var source in offline)
        {
            if (await source.ReadAsync(request, result.Outcome == CacheOutcome.Stale ? result.Response : null) is { } response)
                return new CacheResult(response, CacheOutcome.Stale, result.Age);
        }

        return result;
    }
}
