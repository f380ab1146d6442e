using System.Text.Json;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Discovery;
using Konsul.Mesh.Net;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Features.Federation;
using Konsul.Mesh.Server.Features.Rehearsal;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Cluster;
using Konsul.Mesh.State.Rollouts;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>Gathers a rollout's evidence from every server and datacenter, since config entries apply in all of them.</summary>
internal sealed class SampleCollector(ServerContext server, TrafficStore traffic, DiscoveryService discovery, DatacenterLinks links)
    : IEndpoints
{
    /// <summary>Where a rehearsal predicts denials on this many edges, no denial counts.</summary>
    public const int MaxPredicted = 500;

    private const int MaxRehearsed = 20_000;
    private const string Path = "/v1/internal/federation/rollout-sample";

    public static readonly TimeSpan BaselinePeriod = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan PeerTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan DatacenterTimeout = TimeSpan.FromSeconds(3);

    public IEnumerable<ApiRoute> Routes =>
        [new ApiRoute(Path) { LocalOnly = true, MaxBody = 1 << 20 }.Post(Api.Http.RouteRule.Server, ServeAsync)];

    /// <summary>The calls to rehearse a change with.</summary>
    public async Task<List<ObservedCall>> ObservedAsync(Rollout rollout, CancellationToken cancellation)
    {
        var others = await Task.WhenAll(AskOthers(new(rollout.Scopes, null, 0, []) { IsRehearsal = true }, cancellation));
        return [.. traffic.Calls(window: null).Calls, .. others.SelectMany(sample => sample.Observed)];
    }

    /// <param name="after">The state with the change, whose intentions say which callers count.</param>
    public Task<Sample> BeforeAsync(Rollout rollout, StateView after, CancellationToken cancellation) =>
        CollectAsync(rollout, RequestOf(rollout, (long)BaselinePeriod.TotalMilliseconds, AgeOf(rollout)), after, cancellation);

    /// <param name="age">Of the step.</param>
    public Task<Sample> CurrentStepAsync(Rollout rollout, TimeSpan age, CancellationToken cancellation)
    {
        var wholeAge = age + (rollout.StepStartedAt - rollout.StartedAt).Duration();
        var request = RequestOf(rollout, (long)age.TotalMilliseconds, wholeAge);
        var changeAgeMs = (long)(wholeAge + DatacenterTimeout).TotalMilliseconds;
        return CollectAsync(rollout, request with { ChangeAgeMs = changeAgeMs }, server.State.View, cancellation);
    }

    /// <summary>This server's streams that rejected their last update, for a few proxies of each service.</summary>
    public ServerStatus OwnNacks()
    {
        var streams =
            from proxy in discovery.ConnectedProxies
            let error = proxy.Types.Select(type => type.LastNackError).FirstOrDefault(error => error is not null)
            where error is not null
            group new StreamStatus { Node = proxy.Node, ProxyId = proxy.ProxyId, NackError = DisplayText.Of(error, 300) } by proxy.Service;
        return new() { NowMs = traffic.Now, Streams = { streams.SelectMany(service => service.Take(4)) } };
    }

    private TimeSpan AgeOf(Rollout planned) => server.Time.GetUtcNow() - planned.StartedAt;

    /// <param name="age">Of the whole rollout. Earlier times count back from its start, so a later jump of the clock moves none.</param>
    private SampleRequest RequestOf(Rollout rollout, long ageMs, TimeSpan age)
    {
        var undone = UndoneChanges.Before(rollout, server.State.View, rollout.StartedAt - BaselinePeriod);
        return new(
            rollout.Scopes, rollout.PredictedDenials.Length < MaxPredicted ? rollout.PredictedDenials : null, ageMs,
            [.. undone.Select(period => new SampleRequest.Period(AgeMs(period.Start), AgeMs(period.End)))])
        {
            IsTrial = rollout.Deployment is not null,
        };

        long AgeMs(DateTimeOffset time) => (long)(age + (rollout.StartedAt - time)).TotalMilliseconds;
    }

    private async Task<Sample> CollectAsync(Rollout rollout, SampleRequest request, StateView view, CancellationToken cancellation)
    {
        // Only this datacenter's callers reach held instances, and a deployment changes no configuration that a proxy could reject.
        if (rollout.Deployment is not null)
            return await LocalAsync(request, view, cancellation) with { Nacks = [] };

        var all = await Task.WhenAll(AskOthers(request, cancellation).Append(LocalAsync(request, view, cancellation)));
        return new Sample([.. all.SelectMany(s => s.Groups)], [.. all.SelectMany(s => s.Nacks)], [.. all.SelectMany(s => s.Notes)])
        {
            IsPartial = all.Any(s => s.IsPartial),
        };
    }

    private IEnumerable<Task<Sample>> AskOthers(SampleRequest request, CancellationToken cancellation) =>
        links.Names.Where(name => name != server.Datacenter).Select(name => RemoteAsync(name, request, cancellation));

    private async Task<Sample> LocalAsync(SampleRequest request, StateView view, CancellationToken cancellation)
    {
        if (request.IsRehearsal)
        {
            var calls = traffic.Calls(window: null).Calls.Where(call => request.Scopes.Any(scope => scope.Covers(call.Destination)));
            return new([], [], []) { Observed = [.. calls.OrderByDescending(call => call.LastSeen).Take(MaxRehearsed)] };
        }

        var snapshot = traffic.Snapshot(TimeSpan.FromMilliseconds(request.AgeMs) + BaselinePeriod);
        var peers = await Task.WhenAll(view.Cluster.Servers.Where(s => s.Name != server.State.NodeName).Select(NacksAsync));
        var policy = new MeshPolicy(view, server.Security.AllowsCallsByDefault);

        // Before the change, the proxies reported at their usual pace. Each sample keeps them in focus from then on.
        var isBaseline = request.ChangeAgeMs == 0;
        var sampler = new CallSampler(request, snapshot, policy, server.Datacenter, traffic.Settings.ReportInterval)
        {
            ReportPeriod = isBaseline ? traffic.Pace.UsualPeriod : traffic.Settings.ReportInterval,
        };
        var sample = sampler.Take(
            services => traffic.Breakdown(Dimension.Route, services, snapshot.Window.From).Rows,
            peers.Append(OwnNacks()).SelectMany(status => status.Streams));
        traffic.Pace.Focus(sampler.Concerned);
        return sample;

        // The proxies of a lost server reconnect to another, and repeat their NACKs there.
        async Task<ServerStatus> NacksAsync(ServerMember member)
        {
            var call = server.Peers!.CallAsync(member, PeerCallKind.ListNacks, default, cancellation);
            await ((Task)call).WaitAsync(PeerTimeout, server.Time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return call.IsCompletedSuccessfully ? ServerStatus.Parser.ParseFrom((await call).Span) : new();
        }
    }

    private async Task<Sample> RemoteAsync(string datacenter, SampleRequest request, CancellationToken cancellation)
    {
        var missing = new Sample([], [], [$"The calls in {datacenter} were not judged: it is unreachable."])
        {
            IsPartial = true,
        };
        if (links.Directory.Find(datacenter) is not { MayBeReachable: true })
            return missing;
        using var deadline = new Deadline(DatacenterTimeout, server.Time, cancellation);
        var body = JsonSerializer.SerializeToUtf8Bytes(request, SampleJson.Default.SampleRequest);
        try
        {
            using var response = await links.Client.SendAsync(
                datacenter, host => new(HttpMethod.Post, $"https://{host}{Path}") { Content = new ByteArrayContent(body) }, deadline.Token);
            var sample = JsonSerializer.Deserialize(await DatacenterClient.ReadAsync(response, deadline.Token), SampleJson.Default.Sample);
            return sample ?? missing;
        }
        catch (Exception e) when (e is ApiException or HttpRequestException or IOException or OperationCanceledException or JsonException)
        {
            return missing;
        }
    }

    private async Task ServeAsync(ApiContext context)
    {
        try
        {
            var request = JsonSerializer.Deserialize((await context.BodyAsync()).Span, SampleJson.Default.SampleRequest);
            var sample = await LocalAsync(request ?? throw new JsonException("The body is null."), server.State.View, context.Aborted);
            await context.JsonAsync(JsonSerializer.SerializeToUtf8Bytes(sample, SampleJson.Default.Sample));
        }
        catch (JsonException e)
        {
            throw ApiException.BadRequest(e.Message);
        }
    }
}
