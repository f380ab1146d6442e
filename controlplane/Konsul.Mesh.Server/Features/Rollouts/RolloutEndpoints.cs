using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Rollouts;
using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigFiles;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Features.ConfigEntries;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.State;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>Guarded changes and canary releases. A rollout needs the permissions of all its entries.</summary>
internal sealed class RolloutEndpoints(
    ServerContext server, RolloutPlanner planner, EmptySubsets emptySubsets, ProgressCache progress, DeploymentEndpoints deployments)
    : IEndpoints
{
    private const int MaxEntries = 64;

    private static readonly TimeSpan MaxDuration = TimeSpan.FromMinutes(30);
    private static readonly TimeSpan RetryPeriod = TimeSpan.FromHours(1);

    private readonly ReplicatedState _state = server.State;

    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute(RolloutRoutes.List.Path)
        {
            MaxBody = ConfigEndpoints.MaxEntry,
            IsShared = true,
            ReadsPrimary = true,
            AllNamespaces = true,
        }.Get(RouteRule.Filtered, ListAsync).Post(RouteRule.Handler, StartAsync),
        new ApiRoute(RolloutRoutes.Get.Prefix, "Missing rollout ID") { IsShared = true, ReadsPrimary = true, AllNamespaces = true }
            .Get(RouteRule.Handler, GetAsync).Post(RouteRule.Handler, EndAsync),
    ];

    private static RolloutEntry? HiddenEntry(ApiContext context, Rollout rollout) =>
        rollout.Entries.FirstOrDefault(entry => !ConfigPermissions.Sees(context.Access, entry.Kind, entry.Name));

    /// <summary>Its ID is in the history of each entry, so the error must not name the others.</summary>
    private static Rollout Find(ApiContext context, StateView view, string id)
    {
        var rollout = view.Rollouts.Find(id) ?? throw ApiException.NotFound($"Rollout \"{JsonValues.Shown(id)}\" not found");
        if (rollout.Deployment is { } plan && !context.Access.Sees.Service(plan.Service))
            throw context.Access.Refused(AclResource.Service, AclAccess.Read);
        return HiddenEntry(context, rollout) is { } entry ? throw ConfigPermissions.ReadRefused(context.Access, entry.Kind) : rollout;
    }

    private static void CheckCas(RolloutRequest request, List<ConfigEntry> entries, ConfigView config)
    {
        foreach (var (key, index) in request.Cas)
        {
            var entry = entries.Find(e => $"{e.Kind}/{e.Name}" == key)
                ?? throw ApiException.BadRequest($"Cas names \"{JsonValues.Shown(key)}\", which is none of the entries");
            if ((config.Find(entry.Kind, entry.Name)?.ModifyIndex ?? 0) != index)
                throw new ApiException(409, $"{key} was modified concurrently.");
        }
    }

    /// <summary>The recent rollout that left one of the entries in force without a pass. A retried pipeline must not pass either.</summary>
    private static Rollout? Unproven(StateView view, List<ConfigEntry> entries, DateTimeOffset now)
    {
        var authors = view.Rollouts.All.Where(r => !r.IsRestored
            && r.Entries.Any(own => !own.IsEdited(view.Config) && entries.Exists(e => (e.Kind, e.Name) == (own.Kind, own.Name)))).ToList();
        return authors.Find(r => r.IsRunning) is { } running
            ? throw new ApiException(409, $"The rollout {running.Id} is still watching this change.")
            : authors.Find(r => r.Status is RolloutStatus.Inconclusive or RolloutStatus.Failed && now - r.EndedAt < RetryPeriod);
    }

    private static RolloutReport AsDryRun(RolloutReport report) =>
        report with { Status = RolloutStatusName.Planned, Restored = false, EndedAt = null };

    private async Task ListAsync(ApiContext context)
    {
        var rollouts = (await server.Queries.ViewAsync(context)).Rollouts.All.Where(IsListed).OrderByDescending(r => r.StartedAt).ToList();
        await context.JsonAsync(rollouts.ConvertAll(rollout => ReportOf(context, rollout)), MeshJson.Default.IReadOnlyListRolloutReport);

        bool IsListed(Rollout rollout) => rollout.Deployment is { } plan
            ? context.Includes(rollout.Tenant) && context.Access.Sees.Service(plan.Service)
            : rollout.Entries.Any(e => ConfigEndpoints.IsInNamespace(context, e.Kind, e.Name)) && HiddenEntry(context, rollout) is null;
    }

    private async Task GetAsync(ApiContext context)
    {
        var rollout = Find(context, await server.Queries.ViewAsync(context), context.Parameter);
        await RespondAsync(context, await progress.WithEvidenceAsync(rollout, context.Aborted));
    }

    private async Task EndAsync(ApiContext context)
    {
        await _state.BarrierAsync(context.Aborted);
        var rollout = Find(context, _state.View, context.Parameter);
        if (Trial.Of(rollout) is { } trial)
        {
            await deployments.EndAsync(context, trial);
            return;
        }

        foreach (var entry in rollout.Entries)
            ConfigPermissions.RequireWrite(context.Access, entry.Kind, entry.Name);
        var action = context.Query.Value("action");
        if (action is not ("abort" or "promote"))
            throw TrafficQuery.Invalid("action", action, "must be abort or promote");
        if (!rollout.IsRunning)
            throw new ApiException(409, $"The rollout {rollout.Id} has ended: {rollout.Status.ToString().ToLowerInvariant()}.");
        var command = action == "abort"
            ? RolloutSteps.Restore(rollout, RolloutStatus.Aborted, "Aborted on request.", server.Time.GetUtcNow())
            : RolloutSteps.Promote(rollout, _state.View.Config, server.Time.GetUtcNow());

        foreach (var write in command.Changes?.Writes ?? [])
        {
            // A canary only moves the resolver's default subset forth or back, so what else the resolver refers to needs no permission.
            var movesDefaultSubset = rollout.Canary is not null && write.Entry is ServiceResolver;
            if (!movesDefaultSubset)
                ConfigPermissions.RequireWrite(context.Access, write.Entry);
        }

        await _state.ProposeAsync(command with { Stamp = context.Access.Attribute(command.Stamp) }, context.Aborted);
        ConfigEndpoints.WarnOfRestored(context, (command.Changes?.Writes ?? []).Select(write => write.Entry));
        emptySubsets.Warn(context, rollout.Entries.Select(entry => entry.Name), _state.View);
        await RespondAsync(context, command.Rollout);
    }

    private async Task StartAsync(ApiContext context)
    {
        var (body, isDryRun) = (await context.BodyAsync(), TrafficQuery.Flag(context, "dry-run"));
        var request = RolloutRequest.Shape.DecodeLarge(body.Span);
        var entries = Authorize(context, request, body);
        await _state.BarrierAsync(context.Aborted);
        var (view, now) = (_state.View, server.Time.GetUtcNow());
        if (view.Rollouts.Find(request.Id) is not null)
        {
            var earlier = Find(context, view, request.Id);
            if (!RepeatedRequest.Matches(earlier, request, entries, view) && !await IsRefusedAgainAsync(earlier))
                throw new ApiException(409, $"The ID {request.Id} belongs to a rollout of another change. Use a new ID.");
            await RespondAsync(context, earlier);
            return;
        }

        var rollout = new Rollout
        {
            Id = request.Id,
            Stamp = context.Access.Attribute(new(Name: request.RevisionName, Rollout: request.Id)),
            Entries = [],
            Canary = request.Canary?.ToPlan(entries[0].Name, view.Config),
            Duration = request.Duration,
            RevertsInconclusive = request.RevertsInconclusive || request.Canary is not null,
            StartedAt = now,
            StepStartedAt = now,
        };
        CheckCas(request, entries, view.Config);
        var changed = rollout.Canary is { } plan ? [RolloutSteps.SplitterOf(plan, view.Config)] : entries.FindAll(Differs);
        if (changed.Count == 0)
        {
            var unproven = Unproven(view, entries, now);
            await RespondAsync(context, unproven is null
                ? RolloutSteps.End(rollout, RolloutStatus.Unchanged, "No entry changes.", now).Rollout
                : Find(context, view, unproven.Id) with { Notes = ["Nothing changes or is reverted: this is the earlier result."] });
            return;
        }

        var (command, after) = await planner.PlanAsync(rollout, changed, view, context.Aborted);
        if (!view.Rollouts.HasRoomFor(command.Rollout))
        {
            throw new ApiException(
                429,
                $"Too many rollouts are running: the limit is {RolloutTable.MaxTotal}, and {RolloutTable.MaxPerNamespace} in a namespace");
        }

        if (!isDryRun)
            await _state.ProposeAsync(command, context.Aborted);
        ConfigEndpoints.Warn(context, after, changed);
        var report = ReportOf(context, command.Rollout);
        await context.JsonAsync(isDryRun ? AsDryRun(report) : report, MeshJson.Default.RolloutReport);

        // A refused change has no revisions to compare the request with.
        async Task<bool> IsRefusedAgainAsync(Rollout earlier)
        {
            var writes = entries.FindAll(Differs);
            var hasSameEntries = writes.Select(e => (e.Kind, e.Name)).ToHashSet().SetEquals(earlier.Entries.Select(e => (e.Kind, e.Name)));
            if (!ForecastSteps.IsRefused(earlier) || (earlier.Canary, request.Canary) is not (null, null) || !hasSameEntries)
                return false;
            var (again, _) = await planner.PlanAsync(earlier, writes, view, context.Aborted);
            return again.Changes is null;
        }

        bool Differs(ConfigEntry entry) => !EntryContent.AreSame(view.Config.Find(entry.Kind, entry.Name), entry);
    }

    /// <returns>The entries to write; for a canary, an empty splitter.</returns>
    private List<ConfigEntry> Authorize(ApiContext context, RolloutRequest request, ReadOnlyMemory<byte> body)
    {
        if (request.Entries.Length > MaxEntries || request.Entries.IsEmpty == (request.Canary is null))
            throw ApiException.BadRequest($"A rollout has either a Canary or 1 to {MaxEntries} Entries");
        List<ConfigEntry> entries = request.Canary is { } canary
            ? [new ServiceSplitter { Name = canary.ServiceIn(context.SingleNamespace) }]
            : [.. request.Entries.Select(range => ConfigEndpoints.Read(body.Span[range], context, ConfigPermissions.RequireWrite))];
        foreach (var ((kind, name), count) in entries.CountBy(entry => (entry.Kind, entry.Name)))
        {
            ConfigPermissions.RequireWrite(context.Access, kind, name);
            ConfigPermissions.RequireRead(context.Access, kind, name);
            if (count > 1)
                throw ApiException.BadRequest($"{kind}/{name} is listed more than once");
        }

        var shortest = 2 * server.Settings.Traffic.ReportInterval;
        return request.Duration >= shortest && request.Duration <= MaxDuration ? entries : throw ApiException.BadRequest(
            $"Duration must be between {DurationText.Format(shortest)} (two traffic reports) and {DurationText.Format(MaxDuration)}");
    }

    private RolloutReport ReportOf(ApiContext context, Rollout rollout) =>
        new RolloutResponse(rollout, context.Access, server.Datacenter, server.Time.GetUtcNow()).ToReport();

    private Task RespondAsync(ApiContext context, Rollout rollout) =>
        context.JsonAsync(ReportOf(context, rollout), MeshJson.Default.RolloutReport);
}
