using System.Net;
using System.Text.Json.Nodes;
using Konsul.Mesh.ApiClient;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Wire.Streaming;

namespace Konsul.Mesh.Proxy.Control;

/// <summary>The proxy's own calls to the agent API. After a server's failure the next call goes to another one.</summary>
/// <param name="ns">The namespace of the proxy's service.</param>
internal sealed class ServerApi(ServerPool servers, string ns, TimeProvider time)
{
    private const int MaxReason = 300;

    /// <summary>Longer than the server waits for the Kubernetes API server, and than a blocking query.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(15);

    /// <summary>Deregistration delays the drain.</summary>
    private static readonly TimeSpan ExitTimeout = TimeSpan.FromSeconds(4);

    /// <summary>The stream, by its <see cref="DiscoveryState.Disconnects"/>, whose server did not take a heartbeat.</summary>
    private long _unusableStream = -1;

    /// <summary><see cref="ServerMonitor"/> has stopped, so nothing else replaces a failed connection.</summary>
    private bool _isExiting;

    /// <summary>Heartbeats share the connection of this client's stream, which spreads them over the servers.</summary>
    public DiscoveryClient? Discovery { get; set; }

    public StreamKeepalive Keepalive => servers.Keepalive;

    public Task<ApiResult> LoginAsync(string method, string bearerToken, CancellationToken cancellation) =>
        PostAsync("/v1/acl/login", null, new JsonObject { ["AuthMethod"] = method, ["BearerToken"] = bearerToken }, cancellation);

    public Task<ApiResult> LogoutAsync(string secret, CancellationToken cancellation) =>
        PostAsync("/v1/acl/logout", secret, null, cancellation);

    /// <summary>A blocking query for the services on a node.</summary>
    public async Task<ApiResult> NodeServicesAsync(string node, string index, CancellationToken cancellation)
    {
        using var request = new HttpRequestMessage();
        var target = Scoped($"/v1/catalog/node-services/{Uri.EscapeDataString(node)}?wait=10s&index={index}");
        return await SendSlowAsync(request, target, cancellation);
    }

    public Task<ApiResult> RegisterAsync(JsonObject registration, RegistrationVersion version, CancellationToken cancellation) =>
        PutAsync(servers.Preferred, "/v1/agent/service/register?replace-existing-checks=true", registration, version, cancellation);

    public Task<ApiResult> DeregisterAsync(string serviceId, RegistrationVersion version, CancellationToken cancellation)
    {
        _isExiting = true;
        return ReportAsync($"/v1/agent/service/deregister/{Uri.EscapeDataString(serviceId)}", null, version, cancellation);
    }

    public Task<ApiResult> HeartbeatAsync(
        string checkId, string status, string output, RegistrationVersion version, CancellationToken cancellation) =>
        ReportAsync(
            $"/v1/agent/check/update/{Uri.EscapeDataString(checkId)}",
            new JsonObject { ["Status"] = status, ["Output"] = output },
            version,
            cancellation);

    /// <returns>An instance on this proxy's node with its checks, or a null Service; null when the server cannot tell.</returns>
    public async Task<JsonNode?> InstanceHealthAsync(string id, CancellationToken cancellation)
    {
        using var request = new HttpRequestMessage { Headers = { { RelayScope.Header, "node" } } };
        var result = await SendAsync(
            servers.Link(Discovery is { State.Connected: true, Server: var server } ? server : servers.Preferred), request,
            Scoped($"/v1/agent/health/service/id/{Uri.EscapeDataString(id)}"), isBlocking: false, cancellation);

        // The status code is the instance's health.
        return result.Body.StartsWith('{') ? JsonNode.Parse(result.Body) : null;
    }

    /// <summary>A call about an existing registration.</summary>
    private async Task<ApiResult> ReportAsync(string target, JsonObject? body, RegistrationVersion version, CancellationToken cancellation)
    {
        if (version.ModifyIndex > 0 && Discovery is { State: { Denial: null } stream, Server: var server }
            && stream.Disconnects != _unusableStream && server != servers.Preferred)
        {
            var result = await PutAsync(server, target, body, version, cancellation);
            if (result.Version is not null || result.Status is HttpStatusCode.Conflict or HttpStatusCode.Gone)
                return result;

            // After a server fault the monitor moves the stream, and the caller's retry follows it.
            if (_isExiting || !result.IsServerFault || result.Status == HttpStatusCode.ServiceUnavailable || !stream.Connected)
                _unusableStream = stream.Disconnects;
            if (result.IsServerFault)
                return result;
        }

        return await PutAsync(servers.Preferred, target, body, version, cancellation);
    }

    private async Task<ApiResult> PutAsync(
        string server, string target, JsonObject? body, RegistrationVersion version, CancellationToken cancellation)
    {
        using var request = ApiCall.Request(HttpMethod.Put, null, ApiCall.Json(body));
        request.Headers.Add(RegistrationVersion.Header, version.ToString());

        var link = servers.Link(server);
        var result = await SendAsync(link, request, Scoped(target), isBlocking: false, cancellation);
        if (result.Status == HttpStatusCode.InternalServerError)
            link.LastServerError = time.GetTimestamp();
        if (result.IsServerFault && _isExiting)
            servers.Reset(link);
        else if (result.IsServerFault || result.Status == HttpStatusCode.TooManyRequests)
            servers.Avoid(link.Address);
        else if (result.Version is not null)
            link.LastHeartbeat = time.GetTimestamp();
        return result;
    }

    private string Scoped(string target) => NamespacedKey.IsDefault(ns) ? target : ApiCall.WithQuery(target, $"ns={ns}");

    private async Task<ApiResult> PostAsync(string target, string? secret, JsonObject? body, CancellationToken cancellation)
    {
        using var request = ApiCall.Request(HttpMethod.Post, secret, ApiCall.Json(body));
        request.Options.Set(ServerPool.OwnToken, true);
        return await SendSlowAsync(request, target, cancellation);
    }

    private async Task<ApiResult> SendSlowAsync(HttpRequestMessage request, string target, CancellationToken cancellation)
    {
        var link = servers.Link(servers.Preferred);
        var result = await SendAsync(link, request, target, isBlocking: true, cancellation);
        if (result.IsServerFault)
            servers.Avoid(link.Address);
        return result;
    }

    /// <param name="isBlocking">The server may send nothing while it waits.</param>
    private async Task<ApiResult> SendAsync(
        ServerLink link, HttpRequestMessage request, string target, bool isBlocking, CancellationToken cancellation)
    {
        var transportTime = servers.TransportTime;
        var started = transportTime.GetTimestamp();
        var timeout = _isExiting ? ExitTimeout : servers.Timeouts.Scale(RequestTimeout);
        var credential = request.Options.TryGetValue(ServerPool.OwnToken, out _) ? null : servers.Credential;
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        await using var silence =
            isBlocking ? null : link.Activity.CancelOnSilence(either, servers.Timeouts.Scale(ServerLink.SilenceTimeout));
        try
        {
            var response = await ApiCall.SendAsync(
                limit => servers.SendAsync(link, request, target, limit), timeout, transportTime, either.Token);
            if (response.Status == HttpStatusCode.Forbidden)
                credential?.Reject();
            var text = response.Text;
            var reason = response.IsSuccess ? "" : $"{(int)response.Status} {text[..Math.Min(text.Length, MaxReason)]}".Trim();
            return new ApiResult(response.Status, reason)
            {
                Body = text,
                Index = response.Header(ServerResponse.IndexHeader),
                Node = response.Header(RegistrationVersion.NodeHeader),
                Version = RegistrationVersion.Parse(response.Header(RegistrationVersion.Header)),
            };
        }
        catch (Exception e) when (e is HttpRequestException or IOException)
        {
            var cause = e.GetBaseException() is ObjectDisposedException ? "it stopped responding" : e.Message;
            return new ApiResult(null, $"{link.Address} is unreachable: {cause}");
        }
        catch (Exception e) when (e is TimeoutException or OperationCanceledException && !cancellation.IsCancellationRequested)
        {
            return new ApiResult(null, $"no response from {link.Address} within {transportTime.GetElapsedTime(started).TotalSeconds:0} s");
        }
    }
}
