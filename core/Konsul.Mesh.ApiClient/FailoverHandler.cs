using Konsul.Mesh.Net;

namespace Konsul.Mesh.ApiClient;

/// <summary>
/// Sends each request to one of several servers. A failed write may have been applied and cannot be repeated, so a server is probed
/// before it gets a request. The .NET client, which references no project, compiles this file too.
/// </summary>
internal sealed class FailoverHandler(IReadOnlyList<Uri> servers, HttpMessageHandler inner, TimeProvider time) : DelegatingHandler(inner)
{
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(1);

    private volatile Uri _current = servers[0];

    /// <summary>From worst to best. A server without a leader still serves stale reads.</summary>
    private enum Health
    {
        Unreachable,
        Slow,
        Leaderless,
        Ready,
    }

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var target = request.RequestUri!.PathAndQuery;
        var untried = servers.Prepend(_current).Distinct().ToList();
        while (true)
        {
            var server = _current = await PickAsync(untried, request.Headers.Host, cancellationToken).ConfigureAwait(false);
            untried.Remove(server);
            request.RequestUri = new Uri(
                server.GetLeftPart(UriPartial.Authority) + target,
                new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true });
            try
            {
                return await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
            }
            catch (HttpRequestException) when (request.Method == HttpMethod.Get && untried.Count > 0)
            {
                // The next server gets the read.
            }
        }
    }

    private async Task<Uri> PickAsync(List<Uri> candidates, string? host, CancellationToken cancellation)
    {
        var best = (Server: candidates[0], Health: Health.Unreachable);
        foreach (var server in candidates.TakeWhile(_ => best.Health != Health.Ready))
        {
            var health = await ProbeAsync(server, host, cancellation).ConfigureAwait(false);
            if (health > best.Health)
                best = (server, health);
        }

        return best.Server;
    }

    private async Task<Health> ProbeAsync(Uri server, string? host, CancellationToken cancellation)
    {
        using var deadline = new Deadline(ProbeTimeout, time, cancellation);
        using var probe = new HttpRequestMessage(HttpMethod.Get, new Uri(server, "/v1/status/leader")) { Headers = { Host = host } };
        try
        {
            using var response = await base.SendAsync(probe, deadline.Token).ConfigureAwait(false);
            await response.Content.LoadIntoBufferAsync(4096, deadline.Token).ConfigureAwait(false);
            var leader = await response.Content.ReadAsByteArrayAsync(deadline.Token).ConfigureAwait(false);
            return response.IsSuccessStatusCode && leader is [(byte)'"', not (byte)'"', ..] ? Health.Ready : Health.Leaderless;
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return Health.Slow;
        }
        catch (HttpRequestException)
        {
            return Health.Unreachable;
        }
    }
}
