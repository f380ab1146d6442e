using System.Net;
using Konsul.Mesh.Contracts.Errors;
using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Transport.Streams;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Yarp.ReverseProxy.Forwarder;

namespace Konsul.Mesh.Proxy.Control.AgentApi;

/// <summary>Relays the workload's requests to a server, streaming in both directions. Blocking queries have no timeout.</summary>
/// <param name="lending">Of the token of <paramref name="servers"/>.</param>
internal sealed class AgentRelay(ServerPool servers, ResumableReads reads, TokenLending lending, ILogger log) : HttpTransformer
{
    private const string NotLent =
        $"The request had no token, and the agent API lends none for it. Send your own, or see --{LentRoutes.OptionName}.";

    private static readonly HttpRequestOptionsKey<(AgentRelay Relay, HttpContext Context)> Caller = new("caller");
    private static readonly ForwarderRequestConfig Config = new() { ActivityTimeout = Timeout.InfiniteTimeSpan };
    private static readonly HttpMessageInvoker Invoker = new(new PoolHandler());

    /// <summary>The forwarder requires a destination, which <see cref="ServerLink"/> replaces.</summary>
    private static readonly Uri AnyServer = new("https://server.invalid");

    /// <summary>It gets no log provider, because it would log each URL, which may hold a token.</summary>
    private static readonly Lazy<IHttpForwarder> Forwarder =
        new(() => new ServiceCollection().AddLogging().AddHttpForwarder().BuildServiceProvider().GetRequiredService<IHttpForwarder>());

    /// <summary>The frontend has checked the origin, and the server would compare it with its own address.</summary>
    private static readonly string[] DroppedHeaders = ["Origin", "Host", "Expect", "Trailer"];

    /// <summary>Headers that tell the server which node the request comes from, unless the caller sent them.</summary>
    public (string Name, string Value)[] NodeHeaders { get; init; } = [];

    /// <summary>Whether there is a token that callers might expect to borrow.</summary>
    public required Func<bool> HoldsToken { get; init; }

    public async Task HandleAsync(HttpContext context)
    {
        // The servers have no WebSocket routes, and the forwarder would change the method.
        context.Request.Headers.Remove("Upgrade");
        context.Request.Body = new UncancelableBody(context.Request.Body);
        var error = await Forwarder.Value.SendAsync(context, AnyServer.OriginalString, Invoker, Config, this);
        if (error != ForwarderError.None && !context.Response.HasStarted)
            context.Abort();
    }

    public override async ValueTask TransformRequestAsync(
        HttpContext context, HttpRequestMessage request, string destinationPrefix, CancellationToken cancellationToken)
    {
        // A Content-Type would give a GET an empty body, and it could then not be resumed.
        var body = request.Content;
        await base.TransformRequestAsync(context, request, destinationPrefix, cancellationToken);
        (request.Content, request.RequestUri) = (body, AnyServer);
        request.Options.Set(Caller, (this, context));
        request.Options.Set(ServerLink.Relayed, true);
        foreach (var name in DroppedHeaders)
            request.Headers.Remove(name);
        foreach (var (name, value) in NodeHeaders.Where(header => !request.Headers.Contains(header.Name)))
            request.Headers.Add(name, value);

        if (HasToken(context.Request) || !lending.Covers(context))
        {
            request.Options.Set(ServerPool.OwnToken, true);
        }
    }

    public override async ValueTask<bool> TransformResponseAsync(
        HttpContext context, HttpResponseMessage? response, CancellationToken cancellationToken)
    {
        if (response is LocalReply reply)
        {
            context.Response.Headers[ApiErrorHeaders.Code] = reply.Code;
            await PlainResponse.WriteAsync(context, reply.Status, reply.Text);
            return false;
        }

        if (await base.TransformResponseAsync(context, response, cancellationToken) && context.Response.ContentLength is null)
            await context.Response.Body.FlushAsync(cancellationToken);
        return true;
    }

    /// <summary>Completes an early response before the forwarder waits for the request body.</summary>
    public override async ValueTask TransformResponseTrailersAsync(
        HttpContext context, HttpResponseMessage response, CancellationToken cancellationToken) => await context.Response.CompleteAsync();

    /// <summary>A caller with a token of its own, in any place that servers read, acts for itself.</summary>
    private static bool HasToken(HttpRequest request) => request.Query.ContainsKey("token") || request.Headers.Authorization.Count > 0
        || request.Headers.ContainsKey("X-Vault-Token") || request.Headers.ContainsKey(AclCredential.Header);

    private static async Task<LocalReply> ExplainAsync(HttpResponseMessage denial, CancellationToken cancellation)
    {
        using (denial)
        {
            var text = await denial.Content.ReadAsStringAsync(cancellation);
            var code = denial.Headers.TryGetValues(ApiErrorHeaders.Code, out var codes) ? codes.First() : ApiErrorCode.PermissionDenied;
            return new LocalReply(StatusCodes.Status403Forbidden, code, $"{text.TrimEnd().TrimEnd('.')}. {NotLent}");
        }
    }

    private async Task<HttpResponseMessage> SendAsync(HttpContext context, HttpRequestMessage request, CancellationToken cancellation)
    {
        var rawTarget = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        try
        {
            var response = await (ResumableReads.Covers(request, context.Request.Query)
                ? reads.SendAsync(request, rawTarget, context.Request.Query, cancellation)
                : servers.SendAsync(request, rawTarget, cancellation));
            var isPlainDenial = response.StatusCode == HttpStatusCode.Forbidden && response.Content.Headers.ContentEncoding.Count == 0
                && response.Content.Headers.ContentType?.MediaType is null or "text/plain";
            var wasWithheld = isPlainDenial && HoldsToken() && !HasToken(context.Request) && !lending.Covers(context);
            return wasWithheld ? await ExplainAsync(response, cancellation) : response;
        }
        catch (HttpRequestException e) when (e.GetBaseException() is BadHttpRequestException bad)
        {
            return new LocalReply(bad.StatusCode, ApiErrorCode.ForStatus(bad.StatusCode), bad.Message);
        }
        catch (HttpRequestException e)
        {
            log.LogDebug("Request to {Target} failed: {Reason}", rawTarget, e.Message);
            return new LocalReply(
                StatusCodes.Status503ServiceUnavailable, ApiErrorCode.ServerUnreachable, $"No server is reachable: {e.Message}");
        }
    }

    /// <summary>Unlike an exception, it is sent without waiting for the request body.</summary>
    private sealed class LocalReply(int status, string code, string text) : HttpResponseMessage
    {
        public int Status => status;

        public string Code => code;

        public string Text => text;
    }

    private sealed class PoolHandler : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            request.Options.TryGetValue(Caller, out var caller);
            return caller.Relay.SendAsync(caller.Context, request, cancellationToken);
        }
    }

    /// <summary>After a canceled read, Kestrel cannot drain the body and closes the connection.</summary>
    private sealed class UncancelableBody(Stream body) : DuplexStream
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            body.ReadAsync(buffer, CancellationToken.None);

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
            throw new NotSupportedException();
    }
}
