using System.Net;
using System.Net.Http.Headers;
using System.Text.Json.Nodes;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Proxy.Control;

/// <summary>The proxy's own calls to the agent API. After a server's failure the next call goes to another one.</summary>
internal sealed class ServerApi(ServerPool servers, TimeProvider time)
{
    private const int MaxReason = 300;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(3);

    private bool _timedOut;

    public Task<ApiResult> RegisterAsync(JsonObject registration, RegistrationVersion version, CancellationToken cancellation) =>
        PutAsync("/v1/agent/service/register?replace-existing-checks=true", registration, version, cancellation);

    public Task<ApiResult> DeregisterAsync(string serviceId, RegistrationVersion version, CancellationToken cancellation) =>
        PutAsync($"/v1/agent/service/deregister/{Uri.EscapeDataString(serviceId)}", null, version, cancellation);

    public Task<ApiResult> HeartbeatAsync(
        string checkId, string status, string output, RegistrationVersion version, CancellationToken cancellation) =>
        PutAsync(
            $"/v1/agent/check/update/{Uri.EscapeDataString(checkId)}",
            new JsonObject { ["Status"] = status, ["Output"] = output },
            version,
            cancellation);

    /// <returns>Whether any node has the instance; null when the server cannot tell.</returns>
    public async Task<bool?> IsInCatalogAsync(string service, string id, CancellationToken cancellation)
    {
        using var request = new HttpRequestMessage();
        var result = await SendAsync(servers.Link(servers.Preferred), request, $"/v1/catalog/service/{service}?consistent", cancellation);
        return result.IsSuccess
            ? result.Body.StartsWith('[') && JsonNode.Parse(result.Body)!.AsArray().Any(entry => (string?)entry?["ServiceID"] == id)
            : null;
    }

    private async Task<ApiResult> PutAsync(string target, JsonObject? body, RegistrationVersion version, CancellationToken cancellation)
    {
        using var request = new HttpRequestMessage(HttpMethod.Put, (Uri?)null);
        request.Headers.Add(RegistrationVersion.Header, version.ToString());
        if (body is not null)
            request.Content = new StringContent(body.ToJsonString(), new MediaTypeHeaderValue("application/json"));

        var link = servers.Link(servers.Preferred);
        var result = await SendAsync(link, request, target, cancellation);
        if (result.Status is HttpStatusCode.TooManyRequests or HttpStatusCode.ServiceUnavailable)
            servers.Avoid(link.Address);
        else if (result.IsServerFault)
            servers.Reset(link);
        return result;
    }

    private async Task<ApiResult> SendAsync(ServerLink link, HttpRequestMessage request, string target, CancellationToken cancellation)
    {
        // The retry of a timeout gets longer, since it includes a handshake and the machine may just be slow.
        var timeout = _timedOut ? ServerLink.ConnectTimeout : RequestTimeout;
        _timedOut = false;
        using var deadline = new CancellationTokenSource(timeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellation);
        try
        {
            using var response = await servers.SendAsync(link, request, target, either.Token);
            var text = await response.Content.ReadAsStringAsync(either.Token);
            var reason = response.IsSuccessStatusCode ? "" : $"{(int)response.StatusCode} {text[..Math.Min(text.Length, MaxReason)]}".Trim();
            return new ApiResult(response.StatusCode, reason)
            {
                Body = text,
                Node = Header(response, RegistrationVersion.NodeHeader),
                Version = RegistrationVersion.Parse(Header(response, RegistrationVersion.Header)),
            };
        }
        catch (HttpRequestException e)
        {
            return new ApiResult(null, $"{link.Address} is unreachable: {e.Message}");
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            _timedOut = true;
            return new ApiResult(null, $"no response from {link.Address} within {timeout.TotalSeconds:0} s");
        }
    }

    private static string? Header(HttpResponseMessage response, string name) =>
        response.Headers.TryGetValues(name, out var values) ? values.First() : null;
}
