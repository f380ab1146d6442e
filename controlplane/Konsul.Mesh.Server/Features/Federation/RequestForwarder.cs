using System.Collections.Frozen;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Errors;
using Konsul.Mesh.Server.Http;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>
/// Passes a request on to a server of another datacenter and its answer back, both as they come. Who asks is known there by the token, which has to be a
/// token there too.
/// </summary>
/// <param name="directory">Names this datacenter.</param>
/// <param name="client">The way there.</param>
/// <param name="tokens">This server's own stands for requests without one.</param>
/// <param name="closing">Clients are to go.</param>
internal sealed class RequestForwarder(DatacenterDirectory directory, DatacenterClient client, AgentTokens tokens, CancellationToken closing)
{
    /// <summary>The datacenters that passed a request on: it does not go in circles.</summary>
    private const string Via = "X-Konsul-Via";

    private static readonly UriCreationOptions AsSent = new() { DangerousDisablePathAndQueryCanonicalization = true };

    private static readonly FrozenSet<string> OfOneHop = FrozenSet.Create(
        StringComparer.OrdinalIgnoreCase, "Connection", "Keep-Alive", "Proxy-Connection", "TE", "Trailer", "Transfer-Encoding", "Upgrade", "Host", "Expect", "Date", "Server", Via);

    /// <exception cref="ApiException">No server there can be reached.</exception>
    public async Task SendAsync(ApiContext context, string datacenter)
    {
        var passed = context.Http.Request.Headers[Via].ToString();
        if (passed.Split(',').Contains(directory.Own))
            throw ApiException.Failed($"{DatacenterClient.NoPath}: forwarding loop detected");
        if (context.Http.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } limit)
            limit.MaxRequestBodySize = null;
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(context.Aborted, closing);
        try
        {
            using var answer = await client.SendAsync(datacenter, server => Copy(context, server, passed), ended.Token).ConfigureAwait(false);
            await ReturnAsync(answer, context.Http.Response, ended.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (!context.Aborted.IsCancellationRequested && e is HttpRequestException or IOException or OperationCanceledException)
        {
            throw ApiException.Failed($"{DatacenterClient.NoPath}: the response was truncated");
        }
    }

    private static async Task ReturnAsync(HttpResponseMessage answer, HttpResponse response, CancellationToken cancellationToken)
    {
        response.StatusCode = (int)answer.StatusCode;
        foreach (var (name, values) in answer.Headers.NonValidated.Concat(answer.Content.Headers.NonValidated))
        {
            if (!OfOneHop.Contains(name))
                response.Headers[name] = values.ToArray();
        }

        // Written as it comes: some answers never end.
        var body = await answer.Content.ReadAsStreamAsync(cancellationToken).ConfigureAwait(false);
        await body.CopyToAsync(response.Body, cancellationToken).ConfigureAwait(false);
    }

    private HttpRequestMessage Copy(ApiContext context, string server, string passed)
    {
        var (http, request) = (context.Http, context.Http.Request);
        var target = RequestTarget.Parse(http.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget);
        var query = string.Join('&', target.Query.Split('&').Where(p => !p.StartsWith("dc=", StringComparison.Ordinal) && !p.StartsWith("datacenter=", StringComparison.Ordinal)));
        var copy = new HttpRequestMessage(new HttpMethod(request.Method), new Uri($"https://{server}{target.Path}{(query.Length > 0 ? "?" : "")}{query}", AsSent));
        if (context.Body is { } read)
            copy.Content = new ReadOnlyMemoryContent(read);
        else if (http.Features.Get<IHttpRequestBodyDetectionFeature>() is { CanHaveBody: true })
            copy.Content = new StreamContent(request.Body);
        foreach (var (name, values) in request.Headers)
        {
            if (!OfOneHop.Contains(name) && !name.StartsWith(':') && !copy.Headers.TryAddWithoutValidation(name, (IEnumerable<string?>)values))
                copy.Content?.Headers.TryAddWithoutValidation(name, (IEnumerable<string?>)values);
        }

        copy.Headers.Add(Via, passed.Length > 0 ? $"{passed},{directory.Own}" : directory.Own);
        if (PresentedToken.Of(context) is null && tokens.Default is { } own)
            copy.Headers.Add("X-Consul-Token", own);
        return copy;
    }
}
