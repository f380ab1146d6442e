using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using Konsul.Mesh.EndToEnd.Tests.Deployments;
using Konsul.Mesh.EndToEnd.Tests.Soak;

namespace Konsul.Mesh.EndToEnd.Tests.Replacements;

/// <summary>
/// Makes HTTP, gRPC and TCP calls on every way through a <see cref="ReplacedMesh"/>. A call may fail only if it cannot be repeated, and was
/// in flight when a proxy or an app was killed. No such call may arrive twice.
/// </summary>
internal sealed class SteadyCalls(ReplacedMesh mesh) : Invariant(TimeSpan.FromMilliseconds(125)), IDisposable
{
    /// <summary>A proxy may write to a connection before it has seen that its peer has ended.</summary>
    private static readonly TimeSpan Noticing = TimeSpan.FromMilliseconds(100);

    private static readonly Way[] Ways =
    [
        .. from upstream in (Upstream[])[Upstream.Api, Upstream.External]
           from kind in (Kind[])[Kind.Get, Kind.Post]
           select new Way("local", upstream, kind),
        new("local", Upstream.Api, Kind.Grpc),
        new("local", Upstream.Database, Kind.Tcp),
        .. from mode in ReplacedMesh.Modes
           from kind in Enum.GetValues<Kind>()
           select new Way(mode, kind == Kind.Tcp ? Upstream.RemoteDatabase : Upstream.RemoteApi, kind),
        new(Caller: null, Upstream.Api, Kind.Get),
        new(Caller: null, Upstream.Api, Kind.Post),
    ];

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(15) };
    private readonly ConcurrentQueue<Task> _calls = new();
    private readonly ConcurrentQueue<Kill> _kills = new();
    private int _served;
    private int _lost;

    private enum Kind
    {
        Get,
        Post,
        Grpc,

        /// <summary>A POST on a connection of its own, to a service that is declared as TCP.</summary>
        Tcp,
    }

    public override string Summary => $"{_served} calls served, {_lost} lost with a killed program";

    public Task UntilAllSucceedAsync() => Deployment.UntilAsync("every way serves", async () =>
    {
        var failures = await Task.WhenAll(Ways.Select(async way => (way, Failure: await TryCallAsync(way, EntryOf(way), "first"))));
        var lines = failures.Where(result => result.Failure is not null).Select(result => $"{result.way}: {result.Failure}").ToList();
        Assert.True(lines.Count == 0, string.Join('\n', lines));
    });

    /// <summary>Excuses the calls that are in flight while <paramref name="kill"/> ends programs of the machine.</summary>
    public async Task ExcuseAsync(Machine machine, Func<Task> kill)
    {
        var record = new Kill(machine, Stopwatch.GetTimestamp());
        _kills.Enqueue(record);
        await kill();
        record.Ended = Stopwatch.GetTimestamp();
    }

    public void Dispose() => _http.Dispose();

    protected override Task CheckAsync()
    {
        Array.ForEach(Ways, way => _calls.Enqueue(CallAsync(way)));
        return Task.CompletedTask;
    }

    protected override async Task SettleAsync()
    {
        for (var left = _calls.Count; left > 0 && _calls.TryDequeue(out var call); left--)
        {
            await call;
        }
    }

    private Machine EntryOf(Way way)
    {
        var entries = mesh.All(way.Caller is null ? Role.IngressGateway : Role.Caller, "dc1");
        return entries.Find(machine => machine.Name == way.Caller) ?? entries[Random.Shared.Next(entries.Count)];
    }

    private async Task CallAsync(Way way)
    {
        var (id, entry, started) = ($"{Guid.NewGuid():N}", EntryOf(way), Stopwatch.GetTimestamp());
        var failure = await TryCallAsync(way, entry, id);
        var arrivals = mesh.App.TakeArrivals(id);
        if (arrivals > 1 && way.Kind != Kind.Get)
        {
            Report($"{way} arrived {arrivals} times");
        }

        // The test is the ingress gateway's client, so it is the one that would have to repeat a GET.
        var isExcused = _kills.Any(kill => kill.Overlaps(started) && (way.Kind != Kind.Get || kill.Machine == entry));
        if (failure is null)
        {
            Interlocked.Increment(ref _served);
        }
        else if (isExcused)
        {
            Interlocked.Increment(ref _lost);
        }
        else
        {
            Report($"{way} failed after {Stopwatch.GetElapsedTime(started).TotalSeconds:0.00} s: {failure.ReplaceLineEndings(" ")}");
        }
    }

    private async Task<string?> TryCallAsync(Way way, Machine entry, string id)
    {
        using var request = RequestOf(way, entry, id);
        try
        {
            using var response = await _http.SendAsync(request);
            var trailers = response.Headers.Concat(response.TrailingHeaders)
                .Where(h => h.Key.StartsWith("grpc-", StringComparison.Ordinal));
            var grpcStatus = string.Join(' ', trailers.SelectMany(header => header.Value));
            var isServed = response.IsSuccessStatusCode && (way.Kind != Kind.Grpc || grpcStatus == "0");
            return isServed ? null : $"{(int)response.StatusCode} {grpcStatus} {await response.Content.ReadAsStringAsync()}";
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException)
        {
            return e.GetBaseException().Message;
        }
    }

    private HttpRequestMessage RequestOf(Way way, Machine entry, string id)
    {
        var port = way.Caller is null ? 8080 : (int)way.Upstream + 100;
        var request = new HttpRequestMessage(HttpMethod.Get, $"http://{mesh.Hosts[entry.Host].At(port)}/test.App/Call");
        request.Headers.Add(CountingApp.CallHeader, id);
        request.Headers.Host = "api.test";
        request.Headers.ConnectionClose = way.Kind == Kind.Tcp;
        if (way.Kind != Kind.Get)
        {
            (request.Method, request.Content) = (HttpMethod.Post, new ByteArrayContent(CountingApp.Message));
        }

        if (way.Kind == Kind.Grpc)
        {
            (request.Version, request.VersionPolicy) = (HttpVersion.Version20, HttpVersionPolicy.RequestVersionExact);
            request.Content!.Headers.ContentType = new(CountingApp.Grpc);
            request.Headers.TE.Add(new("trailers"));
        }

        return request;
    }

    /// <param name="Caller">Null for a client of the ingress gateways.</param>
    private sealed record Way(string? Caller, Upstream Upstream, Kind Kind)
    {
        public override string ToString() => $"{Kind} from {Caller ?? "the ingress"} to {Upstream}";
    }

    private sealed record Kill(Machine Machine, long Began)
    {
        public long? Ended { get; set; }

        /// <summary>For a call that has just ended.</summary>
        public bool Overlaps(long callStarted) => Ended is not { } ended || Stopwatch.GetElapsedTime(ended, callStarted) < Noticing;
    }
}
