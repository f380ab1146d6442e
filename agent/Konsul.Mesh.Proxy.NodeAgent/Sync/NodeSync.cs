using System.Text.Json;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.NodeAgents;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.NodeAgent.Cache;
using Konsul.Mesh.Proxy.NodeAgent.Local;
using Konsul.Mesh.Proxy.NodeAgent.Servers;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.Telemetry.Conditions;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.NodeAgent.Sync;

/// <summary>
/// Anti-entropy: heartbeats, and sending what differs between the local catalog and the servers' manifest of this node. Each service is
/// registered with its own token, so an agent's token cannot impersonate a service.
/// </summary>
internal sealed class NodeSync(
    LocalCatalog local, ServerClient servers, HeartbeatSender heartbeats, WatchCache cache,
    TimeSpan retryInterval, AgentMetrics metrics, TimeProvider time, ILogger log)
{
    private const int MaxChanges = 100;

    /// <summary>Limits the rounds without a pause, in case another writer keeps undoing them.</summary>
    private const int MaxRepeats = 10;

    private static readonly TimeSpan HeartbeatInterval = HeartbeatSender.Interval;

    /// <summary>A change of status is sent at once, and a change of output alone at most this often.</summary>
    private static readonly TimeSpan OutputInterval = TimeSpan.FromSeconds(10);

    private readonly RemoteNode _remote = new(local.NodeName, retryInterval, time);
    private readonly HashSet<string> _changedNames = [];
    private readonly Signal _settled = new();
    private readonly Condition _refusal =
        new(log, "registration", "Register it again with a token that has service:write on it, or deregister it.") { IsError = true };

    private ulong _settledIndex;
    private long _heartbeatAt;
    private long _outputsSentAt;

    private enum Outcome
    {
        Synced,

        /// <summary>Another round, with a heartbeat, should follow at once.</summary>
        Unfinished,
        Failed,
    }

    /// <summary>Null if the agent reports no metrics.</summary>
    public MetricsReporter? Reporter { get; init; }

    /// <summary>Those that last are sent with each heartbeat.</summary>
    public ConditionRegistry? Conditions { get; init; }

    /// <summary>Why the node is not registered; null if it is.</summary>
    public string? Problem { get; private set; } = "no server has responded yet";

    /// <summary>Waits briefly until the catalog has the local changes so far, if servers are reachable.</summary>
    public async Task FlushAsync()
    {
        var (index, started, limit) = (local.Store.View.Index, time.GetTimestamp(), TimeSpan.FromSeconds(5));
        local.Announce();
        while (_settled.Next is var next && Volatile.Read(ref _settledIndex) < index && servers.IsOnline
            && limit - time.GetElapsedTime(started) is { Ticks: > 0 } left)
        {
            await Signal.WaitAsync([next], left, time, CancellationToken.None);
        }
    }

    public async Task RunAsync(CancellationToken cancellation)
    {
        local.Store.Changed += OnChanged;
        for (var (failures, repeats) = (0, 0); ;)
        {
            var (changed, view) = (local.Changed.Next, local.Store.View);
            var isDue = failures + repeats > 0 || _heartbeatAt == 0 || time.GetElapsedTime(_heartbeatAt) >= HeartbeatInterval * 0.9;
            var names = TakeChangedNames();
            var outcome = !isDue && OnlyNews(view) is { } registration
                ? await SyncOneAsync(registration, cancellation)
                : await SyncAsync(view.Catalog, isDue, cancellation);
            if (names.Length > 0)
                cache.Invalidate(target => Concerns(target, names));
            failures = outcome == Outcome.Failed ? failures + 1 : 0;
            repeats = outcome == Outcome.Unfinished && repeats < MaxRepeats ? repeats + 1 : 0;
            if (repeats > 0)
            {
                // Their entries may change in the next round.
                AddChangedNames(names);
                continue;
            }

            Volatile.Write(ref _settledIndex, view.Index);
            _settled.Set();
            var pause = failures == 0
                ? HeartbeatInterval - time.GetElapsedTime(_heartbeatAt)
                : TimeSpan.FromSeconds(failures < 4 ? 0.05 : 1);
            await Signal.WaitAsync([changed], pause > TimeSpan.Zero ? pause : TimeSpan.Zero, time, cancellation);
        }
    }

    /// <summary>Deregisters the node. Call it after <see cref="RunAsync"/> has ended.</summary>
    public Task<bool> LeaveAsync(CancellationToken cancellation) => SendAsync(Changes(local.Catalog) with { Leave = true }, cancellation);

    /// <summary>Whether a cached target may list one of these services.</summary>
    private static bool Concerns(string target, string[] names) => target.Split('?')[0].Split('/') switch
    {
        ["", "v1", "health" or "catalog", "service" or "connect" or "checks", var name] => Array.Exists(
            names, changed => $"/{changed}".EndsWith($"/{Uri.UnescapeDataString(name)}", StringComparison.OrdinalIgnoreCase)),
        ["", "v1", "health" or "catalog", ..] => true,
        _ => false,
    };

    private static byte[] ToJson(SyncRequest request) => JsonSerializer.SerializeToUtf8Bytes(request, AgentProtocol.Default.SyncRequest);

    private void OnChanged(StateChange change) =>
        AddChangedNames(change.Topics.Select(topic => topic.Kind is TopicKind.Service or TopicKind.Connect ? topic.Key : ""));

    private void AddChangedNames(IEnumerable<string> names)
    {
        lock (_changedNames)
            _changedNames.UnionWith(names);
    }

    private string[] TakeChangedNames()
    {
        lock (_changedNames)
        {
            string[] names = [.. _changedNames];
            _changedNames.Clear();
            return names;
        }
    }

    /// <summary>The registration that is the only change since the last round. It needs no comparison of the whole node.</summary>
    private CatalogRegistration? OnlyNews(StateView view) =>
        local.LastPlainRegistration is { } last && last.Index == view.Index && last.Index == _settledIndex + 1
            ? _remote.IfOutdated(view.Catalog, last.ServiceId, TokenOf)
            : null;

    private async Task<Outcome> SyncOneAsync(CatalogRegistration registration, CancellationToken cancellation)
    {
        var isAnswered = await RegisterAsync(registration, cancellation);
        ReportRejections();
        return isAnswered ? Outcome.Synced : Outcome.Unfinished;
    }

    /// <summary>One round: a heartbeat if it is due or has something to carry, and then the outdated registrations.</summary>
    private async Task<Outcome> SyncAsync(CatalogView catalog, bool isHeartbeatDue, CancellationToken cancellation)
    {
        var changes = Changes(catalog);
        var (sendsHeartbeat, isUnfinished) = (isHeartbeatDue || changes.HasChanges(), false);
        if (sendsHeartbeat)
        {
            _heartbeatAt = time.GetTimestamp();
            if (!await SendAsync(changes, cancellation))
                return Outcome.Failed;
            isUnfinished = Changes(catalog).HasChanges();
        }

        var started = time.GetTimestamp();
        foreach (var registration in _remote.Outdated(local.Catalog, TokenOf))
        {
            // A long list is sent in parts, so that check results are sent in between.
            if (time.GetElapsedTime(started) >= HeartbeatInterval / 2)
                return Outcome.Unfinished;

            // It takes a heartbeat to move to a server that works.
            if (!await RegisterAsync(registration, cancellation))
                return sendsHeartbeat ? Outcome.Failed : Outcome.Unfinished;
        }

        ReportRejections();
        return isUnfinished ? Outcome.Unfinished : Outcome.Synced;
    }

    private void ReportRejections()
    {
        metrics.Unsynced.With().Set(_remote.RejectedCount);
        var others = _remote.RejectedCount > 1 ? $" and {_remote.RejectedCount - 1} more" : "";
        _refusal.Update(_remote.FirstRejection is var (id, reason) ? $"The servers refuse to register {id}{others}: {reason}" : null);
    }

    private async Task<bool> SendAsync(SyncRequest request, CancellationToken cancellation)
    {
        var report = Reporter?.Next();
        var sending = heartbeats.SendAsync(ToJson(request with { Metrics = report }), cancellation);
        var response = await (request.Leave ? sending : heartbeats.WhileWaitingAsync(sending, () => ToJson(Heartbeat()), cancellation));
        metrics.Online.With().Set(servers.IsOnline ? 1 : 0);
        var problem = response.Status == 200 ? null : response.Text;
        if (problem is null && Problem is not null)
            log.LogInformation("Node {Node} is registered.", local.NodeName);
        else if (problem is not null && problem != Problem && (Problem is null || !response.IsUnreachable || _remote.Manifest is null))
            log.LogWarning("Cannot sync node {Node}: {Reason}", local.NodeName, problem);
        Problem = problem;
        if (problem is not null)
            return false;

        if (report is not null)
            Reporter!.Acknowledge();
        await using var body = response.Body.Open();
        var result = JsonSerializer.Deserialize(body, AgentProtocol.Default.SyncResponse)!;
        servers.Index = result.Index;
        _remote.RecordManifest(result);
        if (request.Updates is not null)
            _outputsSentAt = time.GetTimestamp();
        try
        {
            AdoptTags();
        }
        catch (ApiException e)
        {
            log.LogWarning("Cannot take over tags from the catalog: {Reason}", e.Message);
        }

        return true;
    }

    private SyncRequest Heartbeat()
    {
        var node = local.Node!;
        return new(node.Name, node.Id, node.Address, node.Meta.ToDictionary(), _remote.Version)
        {
            Predecessor = local.Predecessor,
            Conditions = Conditions?.Lasting is [_, ..] lasting ? lasting : null,
        };
    }

    /// <summary>The heartbeat, with the check results and removals that the catalog lacks.</summary>
    private SyncRequest Changes(CatalogView catalog)
    {
        var (node, request) = (local.Node!, Heartbeat());
        if (_remote.Manifest is not { } known)
        {
            // This heartbeat may revive the node, so it carries every failure. The outputs are limited to keep it within the body limit.
            var failing = catalog.Checks(node.Name).Where(check => check.Status != CheckStatus.Passing)
                .Select((check, i) => new CheckResult(check.CheckId, check.Status, i < MaxChanges ? check.Output : "")).ToList();
            return request with { Updates = failing.Count > 0 ? failing : null };
        }

        var withOutputs = time.GetElapsedTime(_outputsSentAt) >= OutputInterval;
        return request with
        {
            Updates = Some(
                from check in catalog.Checks(node.Name)
                where known.Checks.TryGetValue(check.CheckId, out var digest)
                    && (digest.Status != check.Status || (withOutputs && digest != CheckDigest.Of(check)))
                select new CheckResult(check.CheckId, check.Status, check.Output)),
            RemoveServices = Some(known.Services.Keys.Where(id => catalog.Instance(node.Name, id) is null)),
            RemoveChecks = Some(known.Checks.Keys.Where(id => catalog.Check(node.Name, id) is null)),
        };

        static List<T>? Some<T>(IEnumerable<T> items) => items.Take(MaxChanges).ToList() is { Count: > 0 } list ? list : null;
    }

    private string? TokenOf(CatalogRegistration registration) => local.TokenOf(registration.Id) ?? servers.OwnToken;

    /// <returns>False if the servers are unreachable.</returns>
    private async Task<bool> RegisterAsync(CatalogRegistration registration, CancellationToken cancellation)
    {
        var (body, token) = (registration.ToJson(local.Node!), TokenOf(registration));
        var sending = servers.SendAsync(HttpMethod.Put, "/v1/catalog/register", token, body, ServerClient.Timeout, cancellation);
        var response = await heartbeats.WhileWaitingAsync(sending, () => ToJson(Heartbeat()), cancellation);
        if (response.Status == 200)
        {
            _remote.RecordAccepted(registration, response.Index);
        }
        else if (!response.IsTransient)
        {
            _remote.RecordRejected(registration, token, response.Text);
            log.LogWarning("The servers refuse to register {Id}: {Reason}", registration.Service?.Id ?? "the node's checks", response.Text);
        }

        return !response.IsTransient;
    }

    private void AdoptTags()
    {
        foreach (var service in _remote.Retagged(local.Catalog))
            local.Apply(new Register { Node = local.Node!, SkipNodeUpdate = true, Services = [service] });
    }
}
