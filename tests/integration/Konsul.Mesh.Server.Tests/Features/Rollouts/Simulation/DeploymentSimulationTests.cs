using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Tests.Features.Rollouts.Simulation;

/// <summary>Seeded deployments, in which each kind of harm meets each kind of client and routine events in any order.</summary>
public sealed class DeploymentSimulationTests
{
    [Fact]
    public Task HarmfulVersions_AreNeverReleased_AndRejectedOnesAreOnlyALastResort() => AssertNoneIsReleasedAsync([0, 5, 10, 15]);

    [Fact]
    [Trait("Suite", "simulation")]
    public Task HarmfulVersions_AreNeverReleased_InManyStories() => AssertNoneIsReleasedAsync(Enumerable.Range(0, 160));

    [Fact]
    public Task HarmlessVersions_Pass() => AssertAllPassAsync(Enumerable.Range(0, 4));

    [Fact]
    [Trait("Suite", "simulation")]
    public Task HarmlessVersions_Pass_InManyStories() => AssertAllPassAsync(Enumerable.Range(0, 80));

    /// <summary>A restarted server does not know that an instance which is down had been ready, and lets its version wait.</summary>
    private static Task AssertNoneIsReleasedAsync(IEnumerable<int> seeds) => AssertAsync(
        seeds.Select(seed => Story.Generate(seed, hasFlaw: true)),
        played => played.Verdict == VersionVerdict.Rejected || played is { Verdict: VersionVerdict.None, IsNewUp: false });

    private static Task AssertAllPassAsync(IEnumerable<int> seeds) => AssertAsync(
        seeds.Select(seed => Story.Generate(seed, hasFlaw: false)),
        played => played.Trials.Exists(trial => trial.Verdict is TrialVerdict.Released { HasPassed: true }));

    private static async Task AssertAsync(IEnumerable<Story> stories, Func<SimulatedDeployment, bool> endsWell)
    {
        List<string> failures = [];
        foreach (var story in stories)
        {
            await using var deployment = new SimulatedDeployment(story);
            await deployment.InitializeAsync();
            await deployment.PlayAsync();
            if (endsWell(deployment) && deployment.Violations.Count == 0)
                continue;

            var trials = deployment.Trials.Select(trial => $"{trial.Verdict} {trial.Stored.Evidence.FirstOrDefault()}");
            failures.Add($"{story}: {string.Join("; ", deployment.Violations.Distinct().Concat(trials))}");
        }

        Assert.True(failures.Count == 0, string.Join('\n', failures));
    }
}
