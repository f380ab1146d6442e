using Grpc.Core;
using Konsul.Mesh.Api.Features.Workloads;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Features.Ca;
using Konsul.Mesh.Server.Features.Fleet;
using Konsul.Mesh.Server.Scheduling;
using Konsul.Mesh.State.Queries;
using Konsul.Mesh.Wire.V1;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>The server end of the report stream, authorized like the discovery stream. Dispose it before the listener stops.</summary>
internal sealed class TrafficService : Wire.V1.Traffic.TrafficBase, IAsyncDisposable
{
    private const int MaxIntervals = 256;

    /// <summary>Each report is authorized, so the sweep over all streams matters only for those that send nothing.</summary>
    private const int SweptPerSecond = 200;

    // A stream that sends more is read more slowly, so that it cannot flush others' reports out of the outbox.
    private const double BytesPerSecond = 256 << 10;
    private const double BurstBytes = 4 << 20;

    /// <summary>An interval is acknowledged once every server has it, or after this long: a server may be down.</summary>
    private static readonly TimeSpan AcknowledgeWithin = TimeSpan.FromSeconds(15);

    private readonly CancellationTokenSource _stopping = new();
    private readonly TrafficStore _store;
    private readonly ReportHub _hub;
    private readonly TrafficReplicator _replicator;
    private readonly CallerIdentity _callers;
    private readonly KeepaliveResponder _keepalives;
    private readonly ReplicatedState _state;
    private readonly TimeProvider _time;
    private readonly PeriodicTask _upkeep;
    private ulong _checkedIndex;
    private int _rounds;
    private int _nextSweep;

    public TrafficService(
        TrafficStore store, ReportHub hub, TrafficReplicator replicator, CallerIdentity callers, KeepaliveResponder keepalives,
        ReplicatedState state, TimeProvider time, ILogger<TrafficService> log)
    {
        (_store, _hub, _replicator, _callers, _keepalives, _state, _time) = (store, hub, replicator, callers, keepalives, state, time);
        _upkeep = new PeriodicTask("Cannot maintain the traffic window", _ => MaintainAsync(), TimeSpan.FromSeconds(1), time, log);
    }

    public void Start() => _upkeep.Start();

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _upkeep.DisposeAsync();
    }

    public override async Task Report(
        IAsyncStreamReader<ProxyReport> requestStream, IServerStreamWriter<ReportControl> responseStream, ServerCallContext context)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, _stopping.Token);
        try
        {
            if (await requestStream.MoveNext(ended.Token))
                await ServeAsync(requestStream, responseStream, context, ended);
        }
        catch (Exception e) when (e is OperationCanceledException or IOException
            || (e is InvalidOperationException && context.CancellationToken.IsCancellationRequested))
        {
            throw new RpcException(_stopping.IsCancellationRequested
                ? new Status(StatusCode.Unavailable, "The server is shutting down.")
                : Status.DefaultCancelled);
        }
    }

    private async Task ServeAsync(
        IAsyncStreamReader<ProxyReport> reports, IServerStreamWriter<ReportControl> controls, ServerCallContext context,
        CancellationTokenSource ended)
    {
        var id = reports.Current.Node?.ProxyId ?? "";
        var node = await _callers.CatchUpAsync(context, id, reports.Current.Node?.Node ?? "", reports.Current.Node?.Host ?? "");
        var caller = _callers.Authorize(context, id, node);
        var stream = new ReportStream(node, id, caller.Service, () => _callers.Renew(caller, id, node))
        {
            AcceptsTaps = reports.Current is not { Status: null, Keepalive: not null },
        };
        if (!_hub.TryAdd(stream))
            throw new RpcException(new Status(StatusCode.ResourceExhausted, $"\"{id}\" has too many open report streams."));
        var reading = ReadAsync(reports, stream, caller, ended.Token);
        try
        {
            // The first report has been handled, so this has the response to its keepalive.
            var control = stream.Take();
            control.IntervalMs = (uint)_store.Settings.ReportInterval.TotalMilliseconds;
            for (; control is not null; control = await stream.NextAsync(ended.Token))
            {
                control.IntervalsPerReport = (uint)_store.Pace.IntervalsPerReport(stream.Service);
                await controls.WriteAsync(control, ended.Token);
            }
        }
        finally
        {
            _hub.Remove(stream);
            await ended.CancelAsync();
            await reading;
        }
    }

    private async Task ReadAsync(
        IAsyncStreamReader<ProxyReport> reports, ReportStream stream, AuthorizedCaller caller, CancellationToken stop)
    {
        var isGateway = _state.View.Catalog.Instance(stream.Node, stream.ProxyId) is { Kind: ServiceKind.TerminatingGateway };
        var unacknowledged = new Queue<(ulong Sequence, ulong Entry, long At)>();
        var session = new KeepaliveResponder.Session(new ProxyKey(stream.Node, stream.ProxyId), stream.Service);
        var (debt, paidAt) = (0d, _time.GetTimestamp());
        try
        {
            do
            {
                var (report, now) = (reports.Current, _time.GetTimestamp());
                if (report.Intervals.Count > MaxIntervals)
                    throw new RpcException(new Status(StatusCode.InvalidArgument, $"A report may have at most {MaxIntervals} intervals."));
                stream.Reauthorize();
                foreach (var e in report.Taps)
                    _hub.Publish(stream, e);
                if (report.RateLimits is { } limits)
                    stream.RateLimits = ReportValidator.Limit(limits);
                var cost = 64 + (report is { Status: null, Keepalive: null } ? 0 : 256)
                    + report.Intervals.Sum(i => 256 + i.CalculateSize()) + (report.RateLimits?.CalculateSize() ?? 0);
                var entry = _store.Record(stream.Node, stream.ProxyId, stream.Service, report, isGateway ? LinkedTo(caller) : null);
                if (report.Intervals.Count > 0)
                    unacknowledged.Enqueue((report.Intervals[^1].Sequence, entry, now));
                var (replicated, acknowledged) = (_replicator.Replicated, (ulong?)null);
                while (unacknowledged.TryPeek(out var next)
                    && (next.Entry <= replicated || _time.GetElapsedTime(next.At, now) > AcknowledgeWithin))
                {
                    acknowledged = unacknowledged.Dequeue().Sequence;
                }

                stream.Acknowledge(acknowledged, report.Keepalive is { } keepalive ? _keepalives.Respond(session, keepalive) : null);

                (debt, paidAt) = (Math.Max(0, debt - (_time.GetElapsedTime(paidAt, now).TotalSeconds * BytesPerSecond)) + cost, now);
                if (debt > BurstBytes)
                    await Task.Delay(TimeSpan.FromSeconds((debt - BurstBytes) / BytesPerSecond), _time, stop);
            }
            while (await reports.MoveNext(stop));
            stream.End(null);
        }
        catch (Exception e)
        {
            stream.End(e);
        }
    }

    /// <summary>The rule for its certificates: a terminating gateway stands for linked services that its token may write.</summary>
    private Func<string, bool> LinkedTo(AuthorizedCaller gateway)
    {
        HashSet<string>? linked = null;
        return service =>
            (linked ??= [.. GatewayLink.Of(_state.View, gateway.Service).Where(l => l.Outside is not null).Select(l => l.Service)])
                .Contains(service) && gateway.Access.Allows(AclResource.Service, AclAccess.Write, service);
    }

    private Task MaintainAsync()
    {
        _hub.CloseAbandoned();
        if (_rounds++ % 5 == 0)
            _store.Maintain();
        var index = _state.View.Index;
        if (index == _checkedIndex || _rounds < _nextSweep)
            return Task.CompletedTask;

        var streams = _hub.Streams();
        _nextSweep = _rounds + (streams.Count / SweptPerSecond);
        foreach (var stream in streams)
        {
            try
            {
                stream.Reauthorize();
            }
            catch (RpcException e)
            {
                stream.End(e);
            }
        }

        _checkedIndex = index;
        return Task.CompletedTask;
    }
}
