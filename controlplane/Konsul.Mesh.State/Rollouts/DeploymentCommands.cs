using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Tables;

namespace Konsul.Mesh.State.Rollouts;

/// <summary>Applies the commands of guarded deployments.</summary>
internal static class DeploymentCommands
{
    /// <summary>Above so many services, those without instances lose their verdicts.</summary>
    private const int MaxServices = 4096;

    public static ApplyResult Apply(StateDraft draft, SetDeployment command)
    {
        var (table, rollout) = (draft.Tables.Get<RolloutTable>(), command.Rollout);
        if (Trial.Of(rollout) is not { Plan: var plan } trial)
            return ApplyResult.Fail(ApplyFailure.Invalid, "The rollout is no deployment.");
        if (Conflict(table, rollout, plan) is { } conflict)
            return ApplyResult.Fail(ApplyFailure.Conflict, conflict);

        var versions = plan.Serving.Aggregate(table.VersionsOf(plan.Service), (all, serving) => all.Release(serving));
        versions = trial.Verdict switch
        {
            TrialVerdict.Released or TrialVerdict.Unjudged => versions.Release(plan.Version),
            TrialVerdict.Rejected => versions.Reject(plan.Version),
            TrialVerdict.Postponed or null => versions,
        };

        var catalog = new CatalogView(draft.Catalog);
        table = table.With(rollout with { ModifyIndex = draft.Index }).With(versions);
        draft.Tables.Set(table.Versions.Count > MaxServices ? WithoutExtinct(table, catalog) : table);
        draft.Topics.Add(new("Rollouts", ""));

        // Their endpoints tell callers whether the version is on trial.
        var writer = new CatalogWriter(draft);
        foreach (var instance in plan.Services.SelectMany(catalog.ConnectInstances).Where(i => i.Version() == plan.Version))
            writer.Touch(instance);
        return new();
    }

    public static ApplyResult Apply(StateDraft draft, ForgetRejection command)
    {
        var table = draft.Tables.Get<RolloutTable>();
        var versions = table.VersionsOf(command.Service);
        if (versions.Rejected.Contains(command.Version))
        {
            draft.Tables.Set(table.With(versions with { Rejected = versions.Rejected.Remove(command.Version) }));
            draft.Topics.Add(new("Rollouts", ""));
        }

        return new();
    }

    private static string? Conflict(RolloutTable table, Rollout rollout, DeploymentPlan plan)
    {
        var stored = table.Find(rollout.Id);
        if (stored is { IsRunning: false } || (stored?.ModifyIndex ?? 0) != rollout.ModifyIndex)
            return $"The rollout {rollout.Id} has ended or changed.";
        if (stored is not null)
            return null;

        var versions = table.VersionsOf(plan.Service);
        if (versions.Released.Contains(plan.Version))
            return $"The version {plan.Version} has been released.";

        var ignoresRejection = rollout.IsRunning && !plan.IsRetry && versions.Rejected.Contains(plan.Version);
        if (table.TrialOf(plan.Service, plan.Version) is not null || ignoresRejection)
            return $"The version {plan.Version} is on trial, or has been rejected.";
        return !rollout.IsRunning || table.HasRoomFor(rollout) ? null : "Too many rollouts are running.";
    }

    private static RolloutTable WithoutExtinct(RolloutTable table, CatalogView catalog)
    {
        var extinct = table.AllVersions.Select(versions => versions.Service).Where(service => !catalog.IsMeshService(service));
        return table with { Versions = extinct.Aggregate(table.Versions, (all, service) => all.Remove(service)) };
    }
}
