using System.Collections.Frozen;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>Streams a request to a server in another datacenter, and the response back. The caller's token must be valid there.</summary>
/// <param name="tokens">Supplies the default token for requests without one.</param>
/// <param name="closing">Signaled when the server drains.</param>
internal sealed class RequestForwarder(
    DatacenterDirectory directory, DatacenterClient client, AgentTokens tokens, TimeProvider time, CancellationToken closing)
{
    /// <summary>Lists the datacenters that forwarded a request, to detect loops.</summary>
    private const string Via = ApiContext.ViaHeader;

    /// <summary>The slowest upload that still meets the deadline.</summary>
    private const double MinUploadBytesPerSecond = 32 * 1024;

    /// <summary>For trying several servers, and for the work of the one that responds.</summary>
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan UnknownUploadTime = TimeSpan.FromHours(1);

    private static readonly UriCreationOptions AsSent = new() { DangerousDisablePathAndQueryCanonicalization = true };

    private static readonly FrozenSet<string> OfOneHop = FrozenSet.Create(
        StringComparer.OrdinalIgnoreCase, "Connection", "Keep-Alive", "Proxy-Connection", "TE", "Trailer", "Transfer-Encoding", "Upgrade", "Host", "Expect", "Date", "Server", Via);

    /// <summary>This server has checked these against the client's Host. With another Host, they make a request look cross-site.</summary>
    private static readonly FrozenSet<string> OfBrowser = FrozenSet.Create(StringComparer.OrdinalIgnoreCase, "Origin", "User-Agent");

    /// <summary>Like <see cref="SendAsync"/> for a GET, but false, with nothing sent to the client, if that datacenter cannot serve it.</summary>
    public async Task<bool> TrySendAsync(ApiContext context, string datacenter)
    {
        try
        {
            await SendAsync(context, datacenter, passesFaults: false);
            return true;
        }
        catch (ApiException) when (!context.Http.Response.HasStarted)
        {
            context.Http.Response.Clear();
            return false;
        }
    }

    /// <summary>The same GET in another datacenter, for this server to read.</summary>
    /// <exception cref="ApiException">It cannot be reached, or refuses.</exception>
    public async Task<byte[]> FetchAsync(ApiContext context, string datacenter, CancellationToken cancellation)
    {
        using var answer = await SendInTimeAsync(context, datacenter, Make, cancellation);
        return await DatacenterClient.ReadAsync(answer, cancellation);

        HttpRequestMessage Make(string server)
        {
            // Several datacenters are asked at once, and an HttpContext is not thread-safe.
            lock (context)
            {
                var request = Copy(context, server, "", without: "datacenters");
                request.Headers.AcceptEncoding.Clear();
                return request;
            }
        }
    }

    /// <exception cref="ApiException">No server there can be reached, or it responds with 5xx and those are not passed on.</exception>
    public async Task SendAsync(ApiContext context, string datacenter, bool passesFaults = true)
    {
        var passed = context.Http.Request.Headers[Via].ToString();
        if (passed.Split(',').Contains(directory.Own))
            throw ApiException.DatacenterUnreachable("forwarding loop detected");
        if (context.Audit is { } audit)
            await audit.BeforeForwardingAsync(datacenter);
        if (context.Http.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } limit)
            limit.MaxRequestBodySize = null;
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(context.Aborted, closing);
        try
        {
            using var answer = await SendInTimeAsync(context, datacenter, server => Copy(context, server, passed), ended.Token);
            if (!passesFaults && (int)answer.StatusCode >= 500)
                throw ApiException.DatacenterUnreachable();
            await ReturnAsync(answer, context.Http.Response, ended.Token);
        }
        catch (Exception e) when (!context.Aborted.IsCancellationRequested && e is HttpRequestException or IOException or OperationCanceledException)
        {
            throw ApiException.DatacenterUnreachable("the response was truncated");
        }
    }

    /// <summary>How long the response's headers may take.</summary>
    /// <param name="uploadBytes">Null for a body of unknown length.</param>
    internal static TimeSpan TimeoutOf(QueryParameters query, long? uploadBytes)
    {
        var blocks = query.Has("index") || query.Has("hash");
        var wait = GoDuration.TryParse(query.Value("wait"), out var asked) && asked > TimeSpan.Zero ? asked : ReadOptions.DefaultWait;
        var longestWait = wait < ReadOptions.MaxWait ? wait : ReadOptions.MaxWait;

        // A server adds up to a sixteenth to the wait, as jitter.
        var blocking = blocks ? longestWait * 17 / 16 : TimeSpan.Zero;
        var upload = uploadBytes is { } bytes ? TimeSpan.FromSeconds(bytes / MinUploadBytesPerSecond) : UnknownUploadTime;
        return ResponseTimeout + blocking + (upload < UnknownUploadTime ? upload : UnknownUploadTime);
    }

    /// <summary>Pings would not end the wait after a GOAWAY; see <see cref="DatacenterClient.PollAsync"/>.</summary>
    private async Task<HttpResponseMessage> SendInTimeAsync(
        ApiContext context, string datacenter, Func<string, HttpRequestMessage> make, CancellationToken cancellation)
    {
        TimeSpan timeout;
        lock (context)
        {
            var hasBody = context.Http.Features.Get<IHttpRequestBodyDetectionFeature>() is { CanHaveBody: true };
            timeout = TimeoutOf(context.Query, hasBody ? context.Http.Request.ContentLength : 0);
        }

        using var deadline = new Deadline(timeout, time, cancellation);
        try
        {
            return await client.SendAsync(datacenter, make, deadline.Token);
        }
        catch (OperationCanceledException) when (deadline.HasExpired)
        {
            throw ApiException.DatacenterUnreachable("the request got no response");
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

        // Stream the body: some responses never end.
        var body = await answer.Content.ReadAsStreamAsync(cancellationToken);
        await body.CopyToAsync(response.Body, cancellationToken);
    }

    private HttpRequestMessage Copy(ApiContext context, string server, string passed, string without = "dc")
    {
        var (http, request) = (context.Http, context.Http.Request);
        var target = RequestTarget.Parse(http.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget);
        var query = string.Join('&', target.Query.Split('&').Where(p => p.Split('=')[0] is not ("dc" or "datacenter") and var name && name != without));
        var copy = new HttpRequestMessage(new HttpMethod(request.Method), new Uri($"https://{server}{target.Path}{(query.Length > 0 ? "?" : "")}{query}", AsSent));
        if (context.Body is { } read)
            copy.Content = new ReadOnlyMemoryContent(read);
        else if (http.Features.Get<IHttpRequestBodyDetectionFeature>() is { CanHaveBody: true })
            copy.Content = new StreamContent(request.Body);
        foreach (var (name, values) in request.Headers)
        {
            if (OfOneHop.Contains(name) || OfBrowser.Contains(name) || name.StartsWith(':'))
                continue;
            if (!copy.Headers.TryAddWithoutValidation(name, (IEnumerable<string?>)values))
                copy.Content?.Headers.TryAddWithoutValidation(name, (IEnumerable<string?>)values);
        }

        copy.Headers.Add(Via, passed.Length > 0 ? $"{passed},{directory.Own}" : directory.Own);
        if (PresentedToken.Of(context) is null && tokens.Default is { } own)
            copy.Headers.Add("X-Consul-Token", own);
        return copy;
    }
}
