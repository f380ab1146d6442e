using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Features.ConfigEntries;
using Konsul.Mesh.Server.Features.History;
using Konsul.Mesh.Server.Features.Rehearsal;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>Validates and rehearses a change, and measures the time before it.</summary>
internal sealed class RolloutPlanner(
    ServerContext server, SampleCollector samples, ForecastCollector forecasts, EmptySubsets emptySubsets)
{
    private bool DefaultAllow => server.Security.AllowsCallsByDefault;

    /// <param name="rollout">With the user's settings.</param>
    /// <param name="entries">Authorized; at least one.</param>
    /// <returns>The command that starts it, or records its refusal, and the state with the change.</returns>
    public async Task<(SetRollout Command, StateView After)> PlanAsync(
        Rollout rollout, List<ConfigEntry> entries, StateView before, CancellationToken cancellation)
    {
        var changes = new ChangeSet([.. entries.Select(entry => ConfigEndpoints.CommandOf(entry, rollout.StartedAt))], []);
        await server.State.Features.RequireAsync(new Batch { Commands = [.. changes.Writes] }, cancellation);
        var preview = StateStore.Preview(before, changes);
        var after = preview.View ?? throw ReplicatedState.Refused(preview.Result);
        var versions = entries.ConvertAll(next => (Old: before.Config.Find(next.Kind, next.Name), Next: next));

        // The command that restores them must fit the log.
        if (versions.Sum(v => v.Old is null ? 0 : ConfigEntryWriter.ToBytes(v.Old).Length) > ConfigEndpoints.MaxEntry)
            throw new ApiException(413, $"The entries to replace have more than {ConfigEndpoints.MaxEntry} bytes; guard fewer at a time");
        var scopes = versions.SelectMany(v => AffectedCalls.Of(before, v.Old, after, v.Next)).GroupBy(
            scope => (scope.Subject, scope.Source),
            (key, all) => new CallScope(
                key.Subject, key.Source, [.. all.SelectMany(s => s.Before).Distinct()], [.. all.SelectMany(s => s.Services).Distinct()]));
        rollout = rollout with
        {
            Entries = [.. versions.Select(v => new RolloutEntry(v.Next.Kind, v.Next.Name, v.Old?.ModifyIndex ?? 0, v.Old))],
            Scopes = [.. scopes],
        };
        if (rollout.Canary is { } plan)
            RequireInstances(plan, after);

        var (observing, forecasting) = (samples.ObservedAsync(rollout, cancellation), ForecastAsync(rollout, before, after, cancellation));
        await Task.WhenAll(observing, forecasting);
        var forecast = await forecasting;
        rollout = Rehearse(rollout, before, after, await observing);
        if (forecast.IsHarmful)
            return (ForecastSteps.Refuse(rollout, forecast, server.Time.GetUtcNow()), after);

        var sample = await samples.BeforeAsync(rollout, after, cancellation);
        var now = server.Time.GetUtcNow();
        if (rollout.Canary is null && sample.Groups.Where(s => s.Group.IsTotal).Sum(s => s.Calls) < Assessment.MinCallsBefore)
            sample = sample with { Notes = [.. sample.Notes, "Too few calls were reported before the change, so it cannot pass."] };
        rollout = rollout with
        {
            Baselines = rollout.Canary is null ? Assessment.BaselinesOf(sample) : Assessment.BaselinesOfCanary(sample),
            KnownNacks = [.. sample.Nacks.Select(nack => nack.Group.Source!).Distinct()],
            Notes = [.. sample.Notes, .. forecast.Notes],
            StartedAt = now,
            StepStartedAt = now,
        };
        return (new() { Rollout = rollout, Changes = changes, Stamp = RolloutSteps.StampOf(rollout) }, after);
    }

    /// <summary>A canary is judged by the state after its promotion, which also moves the peers.</summary>
    private Task<Forecast> ForecastAsync(Rollout rollout, StateView before, StateView after, CancellationToken cancellation)
    {
        var promotion = RolloutSteps.Promote(rollout, after.Config, rollout.StartedAt);
        var final = promotion.Changes is { } changes ? StateStore.Preview(after, changes).View : null;
        return forecasts.OfAsync(promotion.Rollout.Entries, before, final ?? after, cancellation);
    }

    private void RequireInstances(CanaryPlan plan, StateView after)
    {
        if (emptySubsets.Of(plan.Service, after).FirstOrDefault(subset => subset == plan.Canary || subset == plan.Stable) is { } empty)
            throw ApiException.BadRequest($"The subset {empty} of {plan.Service} has no healthy instance in {server.Datacenter}");
    }

    /// <summary>Finds the observed calls that the change denies, and the entries that must stay to keep them denied.</summary>
    private Rollout Rehearse(Rollout rollout, StateView before, StateView after, List<ObservedCall> calls)
    {
        var old = new MeshPolicy(before, DefaultAllow);
        var predicted = Denials(after);
        if (predicted.Count == 0)
            return rollout;

        var sources = predicted.Select(call => call.Source).ToHashSet();
        calls = [.. calls.Where(call => sources.Contains(call.Source))];

        // An entry may become restorable once those that refer to it are.
        List<RolloutEntry> restorable = [];
        for (var count = -1; count < restorable.Count;)
        {
            count = restorable.Count;
            foreach (var entry in rollout.Entries.Reverse().Except(restorable).ToList().Where(e => KeepsDenials([.. restorable, e])))
                restorable.Add(entry);
        }

        var edges = predicted.GroupBy(
            call => (call.Source, call.Destination),
            (edge, all) => new PredictedDenial(edge.Source, edge.Destination, all.Sum(c => c.Allowed)));
        return rollout with
        {
            Entries = [.. rollout.Entries.Select(entry => entry with { IsKept = !restorable.Contains(entry) })],
            PredictedDenials = [.. edges.Take(SampleCollector.MaxPredicted)],
        };

        bool KeepsDenials(List<RolloutEntry> restored) =>
            StateStore.Preview(after, RolloutSteps.Undo(restored, default)).View is { } view && Denials(view).IsSupersetOf(predicted);

        HashSet<ObservedCall> Denials(StateView view)
        {
            var (next, observed) = (new MeshPolicy(view, DefaultAllow), new Observation(calls, before, RequestAccess.Unchecked));
            var changes = new EgressComparison(old, next, observed, _ => true).AddTo(new PolicyComparison(old, next, observed).Changes());
            return [.. changes.Where(change => change.MayDeny).Select(change => change.Call)];
        }
    }
}
