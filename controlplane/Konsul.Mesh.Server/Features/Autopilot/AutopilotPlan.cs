using Konsul.Mesh.State.Cluster;

namespace Konsul.Mesh.Server.Features.Autopilot;

/// <summary>Autopilot's next membership change. With both parts, it is one step through a joint configuration. Pure.</summary>
/// <remarks>
/// A dead voter leaves only together with a replacement, so the cluster keeps its size. Usually that is a learner, which takes its place.
/// If the replacement was started first, it is a voter already, and the cluster has its intended size without the dead one.
/// </remarks>
/// <param name="Promote">A learner that has been healthy for long enough.</param>
/// <param name="Remove">A dead server that has been replaced, or is by this promotion.</param>
internal sealed record AutopilotPlan(ServerHealth? Promote, ServerHealth? Remove)
{
    /// <summary>A server is considered dead after this long without contact.</summary>
    public static readonly TimeSpan DeadAfter = TimeSpan.FromSeconds(10);

    private static readonly AutopilotPlan Wait = new(Promote: null, Remove: null);

    /// <param name="intendedVoters">See <see cref="IntendedSize"/>.</param>
    /// <param name="tenure">How long this server has led. Followers do not hear from each other, so it knows of no longer silence.</param>
    public static AutopilotPlan Make(ClusterHealth health, AutopilotConfig config, int intendedVoters, TimeSpan tenure)
    {
        var ready = health.Servers.FirstOrDefault(s => !s.IsVoter && s.IsHealthy && s.StableFor >= config.ServerStabilizationTime);
        if (!config.CleanupDeadServers)
        {
            return new AutopilotPlan(ready, Remove: null);
        }

        var silent = health.Servers.Where(s => !s.IsHealthy && !s.IsLeader && IsSilentFor(s, config.LastContactThreshold)).ToList();
        var dead = tenure >= DeadAfter ? silent.FindAll(s => IsSilentFor(s, DeadAfter)) : [];
        if (dead.Find(s => IsReplaced(s, health, intendedVoters) && IsDispensable(s, health, config)) is { } replaced)
        {
            return new AutopilotPlan(Promote: null, replaced);
        }

        if (ready is null)
        {
            return Wait;
        }

        // A promotion beside a dead voter would raise the quorum, so a learner waits until a silent one has returned or counts as dead.
        var predecessor = dead.Where(s => s.IsVoter).OrderByDescending(s => HaveSameName(s, ready)).FirstOrDefault();
        var isUndecided = predecessor is null && silent.Exists(s => s.IsVoter);
        return isUndecided ? Wait : new AutopilotPlan(ready, predecessor);
    }

    private static bool IsSilentFor(ServerHealth server, TimeSpan time) => server.SinceContact is not { } since || since >= time;

    private static bool HaveSameName(ServerHealth one, ServerHealth other) => one.Name.Length > 0 && one.Name == other.Name;

    private static bool IsReplaced(ServerHealth dead, ClusterHealth health, int intendedVoters)
    {
        var namesakes = health.Servers.Where(s => s.IsHealthy && HaveSameName(s, dead)).ToList();
        if (!dead.IsVoter)
        {
            return namesakes.Count > 0;
        }

        return namesakes.Exists(s => s.IsVoter) || OtherVoters(dead, health).Count(s => s.IsHealthy) >= intendedVoters;
    }

    private static bool IsDispensable(ServerHealth dead, ClusterHealth health, AutopilotConfig config)
    {
        var others = OtherVoters(dead, health);
        return others.Count(s => s.IsHealthy) > others.Count / 2 && (!dead.IsVoter || others.Count >= config.MinQuorum);
    }

    private static List<ServerHealth> OtherVoters(ServerHealth server, ClusterHealth health) =>
        [.. health.Servers.Where(s => s.IsVoter && s.Id != server.Id)];
}
