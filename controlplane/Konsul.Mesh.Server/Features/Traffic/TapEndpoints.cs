using System.Buffers;
using System.Collections.Concurrent;
using System.IO.Pipelines;
using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Errors;
using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.Contracts.Traffic;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State.Cluster;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary><c>/v1/mesh/tap</c>: a sample of one service's requests from its proxies on all servers, as lines of JSON.</summary>
internal sealed class TapEndpoints(
    ReportHub hub, TrafficReplicator peers, ReplicatedState state, TimeProvider time, CancellationToken draining) : IEndpoints
{
    private const int DefaultRate = 50;
    private const int MaxRate = 500;

    private static readonly TimeSpan PollEvery = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan KeepaliveEvery = TimeSpan.FromSeconds(1);

    /// <summary>Long enough for a service's only proxy to restart or to move to another server.</summary>
    private static readonly TimeSpan UnservedFor = TimeSpan.FromSeconds(15);

    public IEnumerable<ApiRoute> Routes =>
        [new ApiRoute(TrafficRoutes.Tap.Path) { Namespaced = true }.Get(Api.Http.RouteRule.Handler, TapAsync)];

    private static TapRequest Parse(ApiContext context)
    {
        var (method, path) = (context.Query.Value("method"), context.Query.Value("path"));
        if (method.Length > ReportValidator.MaxMethod || method.AsSpan().ContainsAnyExceptInRange('!', '~'))
            throw TrafficQuery.Invalid("method", method, "is not an HTTP method");
        if (path.Length > ReportValidator.MaxPath || (path.Length > 0 && path[0] != '/'))
            throw TrafficQuery.Invalid("path", path, $"must start with / and have at most {ReportValidator.MaxPath} characters");
        return new TapRequest
        {
            Id = BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(8)),
            Source = TrafficQuery.Service(context, "from") ?? "",
            Destination = TrafficQuery.Service(context, "to") ?? "",
            Method = method.ToUpperInvariant(),
            PathPrefix = path,
            MinStatus = (uint)(TrafficQuery.Number(context, "min-status", 100, 599) ?? 0),
            MaxPerSecond = (uint)(TrafficQuery.Number(context, "rate", 1, MaxRate) ?? DefaultRate),
            Headers = TrafficQuery.Flag(context, "headers"),
        };
    }

    private static string Unserved(string service) =>
        $"No proxy of \"{service}\" can serve a tap: none is connected, or they have reporting turned off, "
        + "or the service is proxyless";

    private static void WriteLine<T>(PipeWriter body, T line, JsonTypeInfo<T> type)
    {
        using (var writer = new Utf8JsonWriter(body, JsonOutput.Compact))
            JsonSerializer.Serialize(writer, line, type);
        body.Write("\n"u8);
    }

    private static TappedRequest Describe(string proxy, TapEvent sample) => new()
    {
        Time = DateTimeOffset.FromUnixTimeMilliseconds(sample.StartedAtMs),
        Proxy = proxy,
        Direction = sample.Inbound ? TapDirection.Inbound : TapDirection.Outbound,
        Source = sample.Source,
        Destination = sample.Destination,
        Protocol = sample.Protocol.ToString().ToLowerInvariant(),
        Method = sample.Method,
        Path = sample.Path,
        Status = sample.Status,
        GrpcStatus = sample.HasGrpcStatus ? sample.GrpcStatus : null,
        Flag = sample.Flag,
        DurationMs = sample.DurationUs / 1000d,
        RequestBytes = sample.RequestBytes,
        ResponseBytes = sample.ResponseBytes,
        Upstream = sample.Upstream,
        TraceId = sample.TraceId,
        Headers = new SortedDictionary<string, string>(sample.Headers, StringComparer.Ordinal),
        Skipped = sample.Skipped,
    };

    private async Task TapAsync(ApiContext context)
    {
        var named = TrafficQuery.Service(context, "service") ?? throw ApiException.BadRequest("Missing query parameter: service");
        var aliases = new ServiceAliases(state.View);
        var service = aliases.Resolve(named, context.Sees);
        context.Access.Require(AclResource.Service, AclAccess.Write, service);
        var request = Parse(context);
        request.Source = aliases.Resolve(request.Source, context.Sees);

        // A sidecar knows what it receives by its identity, and what it sends by the Service that was called.
        if (request.Source != service && aliases.Behind(request.Destination, context.Sees).Contains(service))
            request.Destination = service;
        var tap = hub.Open(service, request) ?? throw new ApiException(
            429, $"Too many taps: the limit is {ReportHub.MaxTaps}, and {ReportHub.MaxTapsPerService} for one service");
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(context.Aborted, draining);
        var polling = Task.CompletedTask;
        try
        {
            var proxies = new ConcurrentDictionary<string, uint>();
            bool IsServed() => hub.StreamsOf(service) > 0 || proxies.Any(p => p.Value > 0);
            await Task.WhenAll(peers.Others.Select(s => PollAsync(s, tap, proxies, context.Aborted)));
            if (!IsServed())
            {
                throw state.View.Catalog.HasService(service) || state.View.Catalog.ConnectInstances(service).Any()
                    ? new ApiException(503, Unserved(service))
                    : ApiException.NotFound($"Service \"{service}\" is not registered");
            }

            polling = KeepPollingAsync(tap, proxies, stop.Token);
            (context.Blocked, context.Http.Response.ContentType) = (true, "application/x-ndjson");

            // nginx in front of the UI would otherwise hold the lines back.
            context.Http.Response.Headers["X-Accel-Buffering"] = "no";
            var end = await StreamAsync(context, tap, IsServed, stop.Token);
            WriteLine(context.Http.Response.BodyWriter, end, MeshJson.Default.TapEnd);
        }
        finally
        {
            hub.Close(tap);
            await stop.CancelAsync();
            await polling.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <returns>Why the tap ended.</returns>
    private async Task<TapEnd> StreamAsync(ApiContext context, Tap tap, Func<bool> isServed, CancellationToken stop)
    {
        var body = context.Http.Response.BodyWriter;
        Task arrived = Task.CompletedTask, keepalive = Task.CompletedTask;
        try
        {
            for (var servedAt = time.GetTimestamp(); time.GetElapsedTime(servedAt) < UnservedFor;)
            {
                context.Access.Renew();
                for (var i = 0; i < Tap.QueueLength && tap.Events.TryRead(out var next); i++)
                    WriteLine(body, Describe(next.ProxyId, next.Event), MeshJson.Default.TappedRequest);
                if (keepalive.IsCompleted)
                {
                    body.Write("\n"u8);
                    servedAt = isServed() ? time.GetTimestamp() : servedAt;
                    keepalive = Task.Delay(KeepaliveEvery, time, stop);
                }

                await body.FlushAsync(stop);
                arrived = arrived.IsCompleted ? tap.Events.WaitToReadAsync(stop).AsTask() : arrived;
                await Task.WhenAny(arrived, keepalive);
                stop.ThrowIfCancellationRequested();
            }

            return new TapEnd { Error = Unserved(tap.Service), Code = ApiErrorCode.Unavailable };
        }
        catch (ApiException e)
        {
            return new TapEnd { Error = e.Message, Code = ApiErrorCode.ForStatus(e.Status) };
        }
        catch (OperationCanceledException) when (!context.Aborted.IsCancellationRequested)
        {
            return new TapEnd { Error = "The server is shutting down", Code = ApiErrorCode.Unavailable };
        }
    }

    private async Task KeepPollingAsync(Tap tap, ConcurrentDictionary<string, uint> proxies, CancellationToken stop)
    {
        var polls = new Dictionary<string, Task>();
        while (true)
        {
            await Task.Delay(PollEvery, time, stop);
            foreach (var server in peers.Others.Where(s => polls.GetValueOrDefault(s.Name) is not { IsCompleted: false }))
                polls[server.Name] = PollAsync(server, tap, proxies, stop);
        }
    }

    private async Task PollAsync(ServerMember server, Tap tap, ConcurrentDictionary<string, uint> proxies, CancellationToken stop)
    {
        var poll = new TapPoll { Service = tap.Service, Tap = tap.Request };
        var batch = await peers.CallAsync(server, PeerCallKind.PollTap, poll, TapBatch.Parser, stop);
        proxies[server.Name] = batch?.Proxies ?? 0;
        foreach (var e in batch?.Events ?? [])
            tap.Offer(e.ProxyId, e.Event);
    }
}
