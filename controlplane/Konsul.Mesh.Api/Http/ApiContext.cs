using System.Buffers;
using System.Collections;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.InFlight;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.State.Acl;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Api.Http;

/// <summary>A parsed request, with helpers for writing Consul-style responses.</summary>
public sealed class ApiContext(HttpContext http, ApiRoute route, string parameter, QueryParameters query)
{
    public const string AgentHeader = "X-Konsul-Agent";

    /// <summary>The datacenters that forwarded the request.</summary>
    public const string ViaHeader = "X-Konsul-Via";

    private const string JsonType = "application/json";
    private const string TextType = "text/plain; charset=utf-8";

    /// <summary>For a context that no middleware made, such as that of an error's text.</summary>
    private static readonly MemoryBudgets OwnBudgets = new(InFlightLimits.OfProcess, TimeProvider.System);

    private ReadOptions? _read;

    public HttpContext Http { get; } = http;

    public ApiRoute Route { get; } = route;

    /// <summary>What the request holds of the memory that all requests share.</summary>
    public RequestMemory Memory { get => field ??= new(Http, OwnBudgets, TimeProvider.System); set; }

    /// <summary>The decoded path after a prefix route's pattern.</summary>
    public string Parameter { get; } = parameter;

    public QueryParameters Query { get; } = query;

    /// <summary>The datacenter to forward to; null for the local one.</summary>
    public string? RemoteDatacenter { get; init; }

    /// <summary>The calling server's datacenter; empty unless the route requires a server.</summary>
    public string Peer { get; set; } = "";

    /// <summary>The node of the agent that forwarded the request. It replaces the server's as the default, and grants nothing.</summary>
    public string? AgentNode => Http.Request.Headers[AgentHeader].ToString() is { Length: > 0 } node ? node : null;

    /// <summary>The peer whose imports are read; empty for this catalog.</summary>
    public string PeerName => PeerNameIn(Query);

    public bool IsGlobal => Route.HasGlobalKeys && Query.Has("global");

    /// <summary>Set if a read of global keys is to be served from this secondary datacenter's copies.</summary>
    public bool ReadsCopies { get; set; }

    /// <summary>Replaces a JSON response before it is sent; null for most requests.</summary>
    public Func<ReadOnlyMemory<byte>, Task<ReadOnlyMemory<byte>>>? Extend { get; set; }

    /// <summary>Null until read.</summary>
    public ReadOnlyMemory<byte>? Body { get; private set; }

    /// <summary>Empty for the default one; "*" for all, on routes that allow it.</summary>
    public string Namespace { get; init; } = "";

    public bool AllNamespaces => Namespace == "*";

    /// <summary>The namespace of a request about one object: "*" means the default one there.</summary>
    public string SingleNamespace => AllNamespaces ? "" : Namespace;

    /// <summary>The token's permissions; unchecked on anonymous routes.</summary>
    public RequestAccess Access { get; set; } = RequestAccess.Unchecked;

    public AclCaller Caller => Access.Caller;

    /// <summary>Filters lists by the caller's read access.</summary>
    public AclFilter Sees => Access.Sees;

    public CancellationToken Aborted => Http.RequestAborted;

    public ReadOptions Read => _read ??= ReadOptions.Parse(Query);

    /// <summary>The maximum staleness of the local state: zero after a read barrier, null without a leader.</summary>
    public TimeSpan? LeaderAge { get; set; } = TimeSpan.Zero;

    /// <summary>Shared by all the config entries in the request.</summary>
    public RegexBudget RegexBudget => field ??= new();

    /// <summary>True once the request waited for a change.</summary>
    public bool Blocked { get; set; }

    /// <summary>Null when auditing is off.</summary>
    public IRequestAudit? Audit { get; set; }

    public static string PeerNameIn(QueryParameters query) => query.Value("peer") is not ("default" or "*") and var peer ? peer : "";

    /// <summary>Names a resource (<c>kind:name</c>) for the audit log and makes this request sensitive. Call before responding.</summary>
    public void AuditResource(string resource) => Audit?.AddResource(resource, sensitive: true);

    /// <summary>Whether the request lists a namespace; null and empty mean the default one.</summary>
    public bool Includes(string? ns) => AllNamespaces || CatalogName.Marker(ns) == CatalogName.Marker(Namespace);

    /// <summary>The qualified form of a bare service name in the request's namespace.</summary>
    public string Qualify(string name) => CatalogName.Qualify(SingleNamespace, name);

    /// <summary>The key of a stored name or ID in a JSON object: bare, but qualified in a listing of all namespaces.</summary>
    public string KeyOf(string? ns, string stored) =>
        AllNamespaces ? CatalogName.Qualify(ns, CatalogName.Bare(ns, stored)) : CatalogName.Bare(ns, stored);

    /// <summary>The namespace that the body names, else the request's; empty for the default one.</summary>
    /// <exception cref="ApiException">400: it is invalid, or the two differ.</exception>
    public string NamespaceOr(string? inBody) => NamespaceField.Resolve(inBody, SingleNamespace);

    /// <summary>The headers of a read. An index is never below 1: clients take 0 for "do not block" and would spin.</summary>
    public void SetReadHeaders(ulong index)
    {
        var headers = Http.Response.Headers;
        headers["X-Consul-Index"] = Math.Max(index, 1).ToString(CultureInfo.InvariantCulture);
        headers["X-Consul-KnownLeader"] = LeaderAge is null ? "false" : "true";
        headers["X-Consul-LastContact"] = ((long)(LeaderAge?.TotalMilliseconds ?? 0)).ToString(CultureInfo.InvariantCulture);
        headers["X-Consul-Effective-Consistency"] = Read.Consistency;
    }

    /// <param name="write">May be called twice. For a list that can be long, use <see cref="ListAsync"/>.</param>
    public Task JsonAsync(Action<Utf8JsonWriter> write, int status = StatusCodes.Status200OK) =>
        JsonAsync(JsonBody(writer => writer.OneStep(write)), status);

    /// <summary>Responds with a record of the mesh API's contract.</summary>
    public Task JsonAsync<T>(T response, JsonTypeInfo<T> type, int status = StatusCodes.Status200OK) =>
        JsonAsync(writer => JsonSerializer.Serialize(writer, response, type), status);

    /// <summary>Responds with a list of the mesh API's contract.</summary>
    public Task JsonAsync<T>(IReadOnlyList<T> response, JsonTypeInfo<IReadOnlyList<T>> type)
    {
        var itemType = type.Options.GetTypeInfo<T>();
        return ListAsync(response, (writer, item) => JsonSerializer.Serialize(writer, item, itemType));
    }

    /// <summary>Responds with serialized JSON; see <see cref="Render"/>.</summary>
    public Task JsonAsync(ReadOnlyMemory<byte> json, int status = StatusCodes.Status200OK) => JsonAsync(SteppedBody.Of(json), status);

    public Task JsonAsync(SteppedBody json, int status = StatusCodes.Status200OK)
    {
        return Extend is null ? SendAsync(status, JsonType, json, isCompressible: true) : SendExtendedAsync();

        async Task SendExtendedAsync() =>
            await SendAsync(status, JsonType, SteppedBody.Of(await Extend(json.ToArray())), isCompressible: true);
    }

    /// <inheritdoc cref="ListBody"/>
    public Task ListAsync<T>(IEnumerable<T> items, Action<Utf8JsonWriter, T> write) => JsonAsync(ListBody(items, write));

    /// <summary>A JSON array of any length.</summary>
    /// <param name="items">A query over one view, which may be run several times. It takes no memory while the client reads.</param>
    public SteppedBody ListBody<T>(IEnumerable<T> items, Action<Utf8JsonWriter, T> write) =>
        JsonBody(writer => writer.ListSteps(items, write)) with { LookAhead = () => NoteLeftOut(items) };

    /// <summary>A JSON document of any length, indented for <c>?pretty</c>.</summary>
    public SteppedBody JsonBody(Func<Utf8JsonWriter, IEnumerable> steps) => SteppedBody.OfJson(steps, Query.Has("pretty"));

    /// <summary>Runs a query until <see cref="Sees"/> has left something out, which a header must tell before the body.</summary>
    public void NoteLeftOut<T>(IEnumerable<T> items)
    {
        using var item = items.GetEnumerator();
        var hasMore = Access.IsChecked;
        while (hasMore && !Sees.LeftOut)
            hasMore = item.MoveNext();
    }

    /// <summary>Starts a response that is too large to render first. Filter its results before this call.</summary>
    public Utf8JsonWriter StreamJson()
    {
        Http.Response.ContentType = JsonType;
        SetFilteredHeader();
        return new Utf8JsonWriter(Http.Response.Body, Query.Has("pretty") ? JsonOutput.Pretty : JsonOutput.Compact);
    }

    /// <summary>Serializes JSON, indented for <c>?pretty</c>.</summary>
    public ReadOnlyMemory<byte> Render(Action<Utf8JsonWriter> write)
    {
        var pretty = Query.Has("pretty");
        var buffer = new ArrayBufferWriter<byte>(512);
        using (var writer = new Utf8JsonWriter(buffer, pretty ? JsonOutput.Pretty : JsonOutput.Compact))
        {
            write(writer);
        }

        if (pretty)
            buffer.Write("\n"u8);
        return buffer.WrittenMemory;
    }

    /// <summary>Adds a line of printable ASCII that konsulctl shows to its user.</summary>
    public void Warn(string text) => Http.Response.Headers.Append("X-Konsul-Warning", text);

    public Task BoolAsync(bool value) => JsonAsync(w => w.WriteBooleanValue(value));

    public Task TextAsync(int status, string text) => BytesAsync(status, TextType, Encoding.UTF8.GetBytes(text));

    /// <summary>A 200 without a body. Go clients insist on exactly that, so it never becomes a 204.</summary>
    public Task EmptyAsync(int status = StatusCodes.Status200OK) => BytesAsync(status, null, ReadOnlyMemory<byte>.Empty);

    public Task BytesAsync(int status, string? contentType, ReadOnlyMemory<byte> body) =>
        SendAsync(status, contentType, SteppedBody.Of(body), isCompressible: false);

    public async Task SendAsync(int status, string? contentType, SteppedBody body, bool isCompressible)
    {
        using var sender = new ResponseSender(Http, Memory, body);
        await sender.PrepareAsync();
        if (Audit is { IsSensitive: true })
            await Audit.BeforeResponseAsync(status);

        var response = Http.Response;
        response.StatusCode = status;
        response.ContentType = contentType;
        if (isCompressible)
            response.Headers.Vary = "Accept-Encoding";

        SetFilteredHeader();
        await sender.SendAsync(prefersGzip: isCompressible && BodyCompression.Accepts(Http.Request.Headers.AcceptEncoding.ToString()));
    }

    /// <summary>Anonymous callers are not told that results were filtered.</summary>
    private void SetFilteredHeader()
    {
        if (Sees.LeftOut && !Caller.IsAnonymous)
            Http.Response.Headers[FilterHeaders.Filtered] = "true";
    }

    public async Task<T> DecodeAsync<T>(JsonTypeInfo<T> type)
    {
        var body = await BodyAsync();
        return type.Decode(body.Span);
    }

    /// <summary>Reads the body up to the route's limit. An oversized Content-Length is rejected, and a large one waits for room.</summary>
    public async Task<ReadOnlyMemory<byte>> BodyAsync()
    {
        if (Body is { } known)
            return known;
        if (Http.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } limit)
            limit.MaxRequestBodySize = null;
        var length = Http.Request.ContentLength;
        if (length > Route.MaxBody)
            throw TooLarge(length.Value);

        await Memory.ReserveBodyAsync(length ?? 0);
        var body = new ArrayBufferWriter<byte>((int)(length ?? RequestMemory.SmallBodyBytes) + 1);
        while (true)
        {
            var read = await ReadAsync(body.GetMemory(1), isLeased: (length ?? body.WrittenCount) > RequestMemory.SmallBodyBytes);
            if (read == 0)
                return (Body = body.WrittenMemory).Value;
            body.Advance(read);
            if (body.WrittenCount > Route.MaxBody)
                throw TooLarge(body.WrittenCount);

            // A chunked body may grow to the limit.
            if (length is null && body.WrittenCount > RequestMemory.SmallBodyBytes)
                await Memory.ReserveBodyAsync(Route.MaxBody);
        }
    }

    private async ValueTask<int> ReadAsync(Memory<byte> buffer, bool isLeased)
    {
        using Transfer? transfer = isLeased ? Memory.Exchange.AwaitClient() : null;
        return await Http.Request.Body.ReadAsync(buffer, Aborted);
    }

    private ApiException TooLarge(long bytes) => new(
        StatusCodes.Status413PayloadTooLarge,
        $"Request body({bytes} bytes) too large, max size: {Route.MaxBody} bytes. See the documentation of the limits of the HTTP API.");
}
