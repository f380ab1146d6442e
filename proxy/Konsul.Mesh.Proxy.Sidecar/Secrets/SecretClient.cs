using System.Net;
using System.Net.Http.Headers;
using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Wire.Streaming;

namespace Konsul.Mesh.Proxy.Sidecar.Secrets;

/// <summary>
/// Requests for secrets. They share the discovery stream's connection, which <see cref="ServerMonitor"/> keeps on a healthy server.
/// Every failure is an <see cref="HttpRequestException"/> whose message contains no secret.
/// </summary>
internal sealed class SecretClient(ServerPool servers, DiscoveryClient discovery, IIdentitySource identity, TimeProvider time)
{
    private const int MaxReason = 300;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(30);

    /// <summary>The blocking query's five minutes, the server's jitter and a margin.</summary>
    private static readonly TimeSpan WatchTimeout = TimeSpan.FromMinutes(6);

    private static readonly TimeSpan FollowInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>For each server, the certificate that was current when its connection was last closed for showing an older one.</summary>
    private readonly Dictionary<string, WorkloadIdentity?> _presented =
        servers.Addresses.Distinct().ToDictionary(a => a, _ => identity.Current);

    /// <summary>How many servers past the stream's the next query goes. It returns there only after a blocking query elsewhere.</summary>
    private int _skipped;

    /// <summary>Completes when the proxy gets another token, which may read other secrets.</summary>
    public Task TokenReplaced => servers.Credential.Replaced;

    /// <summary>A blocking query for the secrets.</summary>
    /// <param name="index">Null to respond at once.</param>
    /// <param name="tokenReplaced">The <see cref="TokenReplaced"/> of the token that <paramref name="index"/> was read with.</param>
    /// <returns>Null if the token was replaced or the discovery stream moved first.</returns>
    public async Task<(JsonDocument Body, string? Index)?> WatchAsync(
        IEnumerable<string> prefixes, string? index, Task tokenReplaced, CancellationToken cancellation)
    {
        var query = string.Concat(prefixes.Select(prefix => $"&prefix={Uri.EscapeDataString(prefix)}"));
        var (followed, link) = (LinkFor(0), LinkFor(_skipped));

        // Nothing monitors another server's connection, so a query there is short.
        var wait = link == followed ? "5m" : "20s";
        var target = $"{SecretRoutes.Deliver.Path}?index={Uri.EscapeDataString(index ?? "0")}&wait={wait}{query}";
        var timeout = index is null || link != followed ? RequestTimeout : WatchTimeout;
        using var abandon = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var sending = SendAsync(link, target, null, timeout, abandon.Token);
        while (!sending.IsCompleted && !tokenReplaced.IsCompleted && LinkFor(0) == followed)
            await Pause.UntilAsync(sending, FollowInterval, time.OnSharedTick(), CancellationToken.None);
        await abandon.CancelAsync();
        try
        {
            var response = await sending;
            _skipped = index is null ? _skipped : 0;
            return response;
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            _skipped = 0;
            return null;
        }
        catch (HttpRequestException e) when (e.StatusCode == HttpStatusCode.Forbidden && identity.Current != _presented[link.Address])
        {
            // A connection keeps the certificate of its handshake, which may have expired since.
            _presented[link.Address] = identity.Current;
            servers.Reset(link);
            return null;
        }
        catch (HttpRequestException)
        {
            _skipped++;
            throw;
        }
    }

    /// <summary>A PUT of <paramref name="body"/>, or a GET without one.</summary>
    public async Task<JsonDocument> SendAsync(string target, JsonObject? body, int failures, CancellationToken cancellation) =>
        (await SendAsync(LinkFor(failures), target, body, RequestTimeout, cancellation)).Body;

    private ServerLink LinkFor(int failures)
    {
        var first = discovery.Server;
        var addresses = servers.Addresses;
        return servers.Link(addresses[(addresses.TakeWhile(address => address != first).Count() + failures) % addresses.Count]);
    }

    private async Task<(JsonDocument Body, string? Index)> SendAsync(
        ServerLink link, string target, JsonObject? body, TimeSpan timeout, CancellationToken cancellation)
    {
        using var deadline = new Deadline(timeout, time, cancellation);
        using var request = new HttpRequestMessage(body is null ? HttpMethod.Get : HttpMethod.Put, (Uri?)null);
        request.Content = body is null ? null : new StringContent(body.ToJsonString(), new MediaTypeHeaderValue("application/json"));
        try
        {
            using var response = await servers.SendAsync(link, request, target, deadline.Token);
            if (!response.IsSuccessStatusCode)
            {
                var text = DisplayText.Of((await response.Content.ReadAsStringAsync(deadline.Token)).Trim(), MaxReason);
                throw new HttpRequestException(
                    $"{link.Address} responded with {(int)response.StatusCode} {text}", null, response.StatusCode);
            }

            var index = response.Headers.TryGetValues("X-Consul-Index", out var values) ? values.First() : null;

            // A secret may be nested as deeply as the server's own parser allows, and the response wraps it.
            var options = new JsonDocumentOptions { MaxDepth = 128 };
            var content = await response.Content.ReadAsStreamAsync(deadline.Token);
            return (await JsonDocument.ParseAsync(content, options, deadline.Token), index);
        }
        catch (JsonException)
        {
            // The parser's message quotes the body.
            throw new HttpRequestException($"the response from {link.Address} is not valid JSON");
        }
        catch (Exception e) when (e is HttpRequestException { StatusCode: null } or IOException)
        {
            throw new HttpRequestException($"{link.Address} is unreachable: {e.Message}", e);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new HttpRequestException($"no response from {link.Address} within {timeout.TotalSeconds:0} s");
        }
    }
}
