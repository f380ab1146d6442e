using System.Text.Json;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Discovery;
using Konsul.Mesh.Net;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Features.ConfigEntries;
using Konsul.Mesh.Server.Features.Federation;
using Konsul.Mesh.Server.Features.Rehearsal;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>Gathers the forecast of a change from every datacenter, since each has its own peers, instances and clients.</summary>
internal sealed class ForecastCollector(
    ServerContext server, TrafficStore traffic, DialedServices dialed, DiscoveryService discovery, DatacenterLinks links) : IEndpoints
{
    private const string Path = "/v1/internal/federation/rollout-forecast";

    /// <summary>Two versions of a rollout's entries, which grow when they are written with all their defaults and escapes.</summary>
    private const int MaxRequest = 8 * ConfigEndpoints.MaxEntry;

    private static readonly TimeSpan DatacenterTimeout = TimeSpan.FromSeconds(3);

    public IEnumerable<ApiRoute> Routes =>
        [new ApiRoute(Path) { LocalOnly = true, MaxBody = MaxRequest }.Post(Api.Http.RouteRule.Server, ServeAsync)];

    /// <param name="entries">Those in which the two states differ.</param>
    public async Task<Forecast> OfAsync(
        IEnumerable<RolloutEntry> entries, StateView before, StateView after, CancellationToken cancellation)
    {
        var changes = entries.Select(
            e => new ForecastRequest.Change(e.Kind, e.Name, before.Config.Find(e.Kind, e.Name), after.Config.Find(e.Kind, e.Name)));
        var request = new ForecastRequest([.. changes]);
        var others = links.Names.Where(name => name != server.Datacenter).Select(name => RemoteAsync(name, request, cancellation));
        return Forecast.Merge(await Task.WhenAll(others.Append(LocalAsync(before, after, cancellation))));
    }

    /// <summary>Repeats the forecast before a step accepts a change, because clients and servers may have started meanwhile.</summary>
    /// <returns>The step to take.</returns>
    public async Task<SetRollout> RevertIfHarmfulAsync(Rollout running, SetRollout step, CancellationToken cancellation)
    {
        if (!ForecastSteps.Accepts(step))
            return step;

        var view = server.State.View;
        var before = StateStore.Preview(view, RolloutSteps.Undo(running.Entries, default)).View;
        var after = step.Changes is { } changes ? StateStore.Preview(view, changes).View : view;
        var forecast = before is null || after is null
            ? new([], ["Peers and proxyless apps were checked only at the start, because later changes depend on this one."])
            : await OfAsync(step.Rollout.Entries, before, after, cancellation);
        return ForecastSteps.Review(running, step, forecast, server.Time.GetUtcNow());
    }

    private async Task<Forecast> LocalAsync(StateView before, StateView after, CancellationToken cancellation)
    {
        var (clients, isComplete) = await dialed.CollectAsync(before, cancellation);
        var calls = before.Peerings.All.Any() ? traffic.Calls(window: null).Calls : [];
        var forecast = Forecast.Of(before, after, discovery.Options, calls, clients);
        var gap = $"The proxyless clients of a server in {server.Datacenter} were not checked: it is unreachable.";
        return isComplete ? forecast : forecast with { Notes = [.. forecast.Notes, gap] };
    }

    private async Task<Forecast> RemoteAsync(string datacenter, ForecastRequest request, CancellationToken cancellation)
    {
        var missing = new Forecast(
            [], [$"The peers and proxyless apps of {datacenter} were not checked: it is unreachable or behind."]);
        if (links.Directory.Find(datacenter) is not { MayBeReachable: true })
            return missing;
        using var deadline = new Deadline(DatacenterTimeout, server.Time, cancellation);
        var body = JsonSerializer.SerializeToUtf8Bytes(request, ForecastJson.Default.ForecastRequest);
        try
        {
            using var response = await links.Client.SendAsync(
                datacenter, host => new(HttpMethod.Post, $"https://{host}{Path}") { Content = new ByteArrayContent(body) }, deadline.Token);
            return JsonSerializer.Deserialize(await DatacenterClient.ReadAsync(response, deadline.Token), ForecastJson.Default.Forecast)
                ?? missing;
        }
        catch (Exception e) when (e is ApiException or HttpRequestException or IOException or OperationCanceledException or JsonException)
        {
            return missing;
        }
    }

    private async Task ServeAsync(ApiContext context)
    {
        var (request, view) = (Read((await context.BodyAsync()).Span), server.State.View);
        var (before, after) = (request.ApplyTo(view, change => change.Before), request.ApplyTo(view, change => change.After));
        if (before is null || after is null)
            throw new ApiException(409, "The config entries of this datacenter do not admit the change.");
        var forecast = await LocalAsync(before, after, context.Aborted);
        await context.JsonAsync(JsonSerializer.SerializeToUtf8Bytes(forecast, ForecastJson.Default.Forecast));
    }

    private static ForecastRequest Read(ReadOnlySpan<byte> body)
    {
        try
        {
            return JsonSerializer.Deserialize(body, ForecastJson.Default.ForecastRequest) ?? throw new JsonException("The body is null.");
        }
        catch (JsonException e)
        {
            throw ApiException.BadRequest(e.Message);
        }
    }
}
