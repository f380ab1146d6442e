using System.Net.Http.Headers;
using System.Text.Json.Nodes;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.ApiClient;

/// <summary>Builds and sends a request to the HTTP API.</summary>
public static class ApiCall
{
    public const string TokenHeader = "X-Consul-Token";

    public static HttpRequestMessage Request(HttpMethod method, string? token, HttpContent? content, Uri? uri = null)
    {
        var request = new HttpRequestMessage(method, uri) { Content = content };
        if (token is not null)
            request.Headers.Add(TokenHeader, token);
        return request;
    }

    public static StringContent? Json(JsonNode? body) =>
        body is null ? null : new StringContent(body.ToJsonString(), new MediaTypeHeaderValue("application/json"));

    public static string WithQuery(string target, string query) =>
        $"{target}{(target.Contains('?', StringComparison.Ordinal) ? '&' : '?')}{query}";

    /// <summary>Keys may hold ".." and "%2F": the path must arrive as it was written.</summary>
    public static Uri ExactUri(string url) => new(url, new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true });

    /// <exception cref="TimeoutException">The whole response did not arrive in time, or the handler timed out.</exception>
    /// <exception cref="HttpRequestException">Among others, for a body longer than <paramref name="maxBytes"/>.</exception>
    public static async Task<ServerResponse> SendAsync(
        Func<CancellationToken, Task<HttpResponseMessage>> send, TimeSpan timeout, TimeProvider time, CancellationToken cancellation,
        int maxBytes = int.MaxValue)
    {
        using var deadline = new Deadline(timeout, time, cancellation);
        try
        {
            using var response = await send(deadline.Token);
            await response.Content.LoadIntoBufferAsync(maxBytes, deadline.Token);
            return new ServerResponse(response, await response.Content.ReadAsByteArrayAsync(deadline.Token));
        }
        catch (OperationCanceledException e) when (!cancellation.IsCancellationRequested)
        {
            throw new TimeoutException($"timeout after {timeout.TotalSeconds:0} s", e);
        }
    }
}
