using Konsul.Mesh.Server.Features.Autopilot;
using Konsul.Mesh.State.Cluster;

namespace Konsul.Mesh.Server.Tests.Features.Autopilot;

public sealed class AutopilotPlanTests
{
    private static readonly AutopilotConfig Config = new() { CleanupDeadServers = true, ServerStabilizationTime = TimeSpan.FromSeconds(10) };

    [Theory]
    [InlineData(10, true, true)]
    [InlineData(9, true, false)]
    [InlineData(60, false, false)]
    public void Make_Learner_GetsAVoteWhenHealthyForLongEnough(int seconds, bool healthy, bool promoted)
    {
        var learner = Voter(4, healthy) with { IsVoter = false, StableFor = TimeSpan.FromSeconds(seconds) };

        var plan = Plan(new ClusterHealth([Leader(1), Voter(2), Voter(3), learner]), Config);

        Assert.Equal(promoted ? learner : null, plan.Promote);
        Assert.Null(plan.Remove);
    }

    [Fact]
    public void Make_DeadServerWithAReplacement_IsRemoved()
    {
        var plan = Plan(new ClusterHealth([Leader(1), Voter(2), Dead(3), Voter(4) with { Name = "node-3" }]), Config);

        Assert.Equal("3", plan.Remove?.Id);
    }

    [Fact]
    public void Make_DeadServerWithoutAReplacement_Stays()
    {
        Assert.Null(Plan(new ClusterHealth([Leader(1), Voter(2), Dead(3)]), Config).Remove);
    }

    [Fact]
    public void Make_SlowServer_IsNotDead()
    {
        var slow = Dead(3) with { SinceContact = AutopilotPlan.DeadAfter - TimeSpan.FromMilliseconds(1) };

        Assert.Null(Plan(new ClusterHealth([Leader(1), Voter(2), slow, Voter(4) with { Name = "node-3" }]), Config).Remove);
    }

    [Fact]
    public void Make_RestWouldHaveNoMajority_RemovesNoServer()
    {
        var health = new ClusterHealth([Leader(1), Dead(2), Dead(3), Voter(4, healthy: false), Voter(5) with { Name = "node-3", IsVoter = false }]);

        Assert.Null(Plan(health, Config).Remove);
    }

    [Fact]
    public void Make_FewerThanMinQuorumWouldVote_RemovesNoServer()
    {
        var health = new ClusterHealth([Leader(1), Voter(2), Dead(3), Voter(4)]);

        Assert.Null(Plan(health, Config with { MinQuorum = 4 }).Remove);
        Assert.Equal("3", Plan(health, Config with { MinQuorum = 3 }).Remove?.Id);
    }

    [Theory]
    [InlineData("node-3")]
    [InlineData("another")]
    public void Make_ReadyLearnerOfAnyName_TakesTheDeadVotersPlaceInOneStep(string name)
    {
        var learner = Learner(4, seconds: 10) with { Name = name };

        var plan = Plan(new ClusterHealth([Leader(1), Voter(2), Dead(3), learner]), Config);

        Assert.Equal(("4", "3"), (plan.Promote?.Id, plan.Remove?.Id));
    }

    [Fact]
    public void Make_ReplacementThatIsNotReady_DoesNotShrinkTheCluster()
    {
        var health = new ClusterHealth([Leader(1), Voter(2), Dead(3), Learner(4, seconds: 9) with { Name = "node-3" }]);

        Assert.Equal(new AutopilotPlan(null, null), Plan(health, Config));
    }

    [Fact]
    public void Make_TwoDeadVoters_TheNamesakeIsReplacedFirst()
    {
        var learner = Learner(6, seconds: 10) with { Name = "node-5" };
        var health = new ClusterHealth([Leader(1), Voter(2), Voter(3), Dead(4), Dead(5), learner]);

        var plan = AutopilotPlan.Make(health, Config, intendedVoters: 5, tenure: TimeSpan.FromMinutes(1));

        Assert.Equal(("6", "5"), (plan.Promote?.Id, plan.Remove?.Id));
    }

    [Theory]
    [InlineData(9, 60)]
    [InlineData(60, 9)]
    public void Make_VoterThatMayOnlyBeRestarting_HoldsUpThePromotion(int silentSeconds, int tenureSeconds)
    {
        var silent = Dead(3) with { SinceContact = TimeSpan.FromSeconds(silentSeconds) };
        var health = new ClusterHealth([Leader(1), Voter(2), silent, Learner(4, seconds: 10)]);

        var plan = AutopilotPlan.Make(health, Config, intendedVoters: 3, TimeSpan.FromSeconds(tenureSeconds));

        Assert.Equal(new AutopilotPlan(null, null), plan);
    }

    [Theory]
    [InlineData(3, 3, true)]
    [InlineData(4, 3, true)]
    [InlineData(3, 4, false)]
    [InlineData(4, 5, false)]
    public void Make_ReplacementThatWasStartedFirst_RetiresTheDeadVoter(int healthy, int intended, bool isRemoved)
    {
        var health = new ClusterHealth([Leader(1), .. Enumerable.Range(2, healthy - 1).Select(id => Voter((ulong)id)), Dead(9)]);

        var plan = AutopilotPlan.Make(health, Config, intended, TimeSpan.FromMinutes(1));

        Assert.Equal(isRemoved ? "9" : null, plan.Remove?.Id);
    }

    [Theory]
    [InlineData("node-4", true)]
    [InlineData("another", false)]
    public void Make_DeadLearner_IsRemovedOnlyForANamesake(string name, bool isRemoved)
    {
        var (dead, successor) = (Dead(4) with { IsVoter = false }, Learner(5, seconds: 1) with { Name = name });

        var plan = Plan(new ClusterHealth([Leader(1), Voter(2), Voter(3), dead, successor]), Config);

        Assert.Equal(isRemoved ? "4" : null, plan.Remove?.Id);
    }

    [Fact]
    public void Make_CleanupOff_RemovesNoServer()
    {
        var health = new ClusterHealth([Leader(1), Voter(2), Dead(3), Voter(4) with { Name = "node-3" }]);

        Assert.Null(Plan(health, Config with { CleanupDeadServers = false }).Remove);
    }

    private static AutopilotPlan Plan(ClusterHealth health, AutopilotConfig config) =>
        AutopilotPlan.Make(health, config, intendedVoters: 3, tenure: TimeSpan.FromMinutes(1));

    private static ServerHealth Learner(ulong id, int seconds) =>
        Voter(id) with { IsVoter = false, StableFor = TimeSpan.FromSeconds(seconds) };

    private static ServerHealth Leader(ulong id) => Voter(id) with { IsLeader = true, SinceContact = TimeSpan.Zero };

    private static ServerHealth Dead(ulong id) => Voter(id, healthy: false) with { SinceContact = TimeSpan.FromMinutes(1) };

    private static ServerHealth Voter(ulong id, bool healthy = true) => new()
    {
        Id = $"{id}",
        Name = $"node-{id}",
        Address = "",
        IsVoter = true,
        IsHealthy = healthy,
        SinceContact = TimeSpan.FromMilliseconds(50),
    };
}
