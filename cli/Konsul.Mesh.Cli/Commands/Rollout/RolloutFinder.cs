using Konsul.Mesh.Contracts.Errors;
using Konsul.Mesh.Contracts.Rollouts;
using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.Model;

namespace Konsul.Mesh.Cli.Commands.Rollout;

/// <summary>Finds what a user means by an ID, the start of one, a service or nothing.</summary>
/// <remarks>
/// A service means the first of these that it has: what is running or waiting, a rejected version if that is to be promoted or retried, and
/// its latest rollout. Deployments are taken from this datacenter's versions, so that a command in a secondary datacenter never decides
/// the primary's.
/// </remarks>
internal sealed class RolloutFinder(Invocation run)
{
    /// <summary>Keeps a service such as "db" from selecting another service's rollout by its ID.</summary>
    public const int MinPrefix = 4;

    public bool IncludesRejected { get; init; }

    /// <summary>The rollouts of the primary datacenter.</summary>
    /// <param name="query">Empty, or with its question mark.</param>
    public static async Task<List<RolloutView>> FetchAsync(Invocation run, string query) =>
        RolloutView.ReadList(await run.Api.GetAsync(RolloutRoutes.List.Path + query, run.Cancellation));

    /// <summary>Adds the rollouts of this datacenter's versions to the listed ones. The newest comes first.</summary>
    public static List<RolloutView> Merge(List<RolloutView> listed, List<VersionView> versions)
    {
        var local = versions.Select(version => version.LatestRollout).OfType<RolloutView>();
        return [.. listed.Concat(local).DistinctBy(rollout => rollout.Id).OrderByDescending(rollout => rollout.Report.StartedAt)];
    }

    public async Task<RolloutTarget> FindAsync(string? target)
    {
        var scope = target is null ? "" : "?ns=*";
        var versions = await VersionsClient.ListAsync(run, scope);
        if (Guid.TryParseExact(target, "D", out var id))
            return WithId(id.ToString("D"), versions);

        var service = target is null ? null : QualifiedName.Resolve(run.Settings.Namespace ?? "", target);
        var ownVersions = await VersionsOfAsync(service, versions);
        var listed = await FetchOrNoneAsync(scope, isOptional: ownVersions.Exists(IsOpen));
        var matches = Matches(service, ownVersions, listed);
        if (matches.Count == 0 && target is { Length: >= MinPrefix })
        {
            var prefixed = Merge(listed, versions).Where(rollout => rollout.Id.StartsWith(target, StringComparison.OrdinalIgnoreCase));
            matches = [.. prefixed.Select(rollout => WithId(rollout.Id, versions))];
        }

        return matches switch
        {
            [var only] => only,
            [] => throw new CliException(CliExit.Failed, target is null ? "there are no rollouts" : $"no rollout matches \"{target}\""),
            _ => throw new CliException(
                CliExit.Failed, $"several rollouts match; specify one of {string.Join(", ", matches.Select(match => match.Arguments))}"),
        };
    }

    /// <summary>A rollout stands for its version, unless that has had a later one.</summary>
    private static RolloutTarget WithId(string id, List<VersionView> versions) =>
        new(id, versions.Find(version => version.LatestRollout?.Id == id));

    private bool IsOpen(VersionView version) => version.IsUndecided || (IncludesRejected && version.State == VersionState.Rejected);

    /// <summary>Only the server knows under which names callers reach a version that has no rollout yet.</summary>
    private async Task<List<VersionView>> VersionsOfAsync(string? service, List<VersionView> all)
    {
        if (service is null || all.Count == 0)
            return all;
        var isName = QualifiedName.Check(service) is null;
        return isName ? await VersionsClient.ListAsync(run, $"?{VersionsClient.QueryOf(service)}") : [];
    }

    /// <summary>A secondary datacenter's own deployments do not depend on the primary.</summary>
    private async Task<List<RolloutView>> FetchOrNoneAsync(string scope, bool isOptional)
    {
        try
        {
            return await FetchAsync(run, scope);
        }
        catch (CliException e) when (isOptional && e.Error.Code == ApiErrorCode.DatacenterUnreachable)
        {
            return [];
        }
    }

    /// <param name="service">Null for all.</param>
    /// <param name="versions">Those of the service.</param>
    private List<RolloutTarget> Matches(string? service, List<VersionView> versions, List<RolloutView> listed)
    {
        var named = listed.FindAll(rollout => service is null || rollout.IsAbout(service));
        var changes = named.FindAll(rollout => rollout.Report.Deployment is null);
        List<RolloutTarget> open = [.. changes.Where(change => change.IsRunning).Select(RolloutTarget.Of), .. InState(VersionState.Trial)];

        // Some service's waiting version must not make it ambiguous which rollout is the running one.
        if (service is not null || open.Count == 0)
            open.AddRange(InState(VersionState.Waiting));

        // The servers remember many rejected versions, but only one that is still deployed can be meant without its name.
        if (open.Count == 0 && IncludesRejected)
            open.AddRange(InState(VersionState.Rejected).Where(rejected => rejected.Version!.Report.Instances > 0));
        if (open.Count > 0)
            return open;

        // The list is the primary's. If it lacks a rollout of this datacenter, its deployments are those of another one.
        var isSecondary = versions.Exists(version => version.LatestRollout is { } own && !listed.Exists(rollout => rollout.Id == own.Id));
        var ended = isSecondary ? changes : named.FindAll(rollout => !rollout.IsRunning);
        return [.. Merge(ended, versions).Take(1).Select(latest => WithId(latest.Id, versions))];

        IEnumerable<RolloutTarget> InState(string state) => versions.Where(version => version.State == state).Select(RolloutTarget.Of);
    }
}
