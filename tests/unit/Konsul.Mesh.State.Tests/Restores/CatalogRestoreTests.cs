using System.Collections.Immutable;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Cluster;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.Peerings;
using Konsul.Mesh.State.Rollouts;
using static Konsul.Mesh.State.Tests.StoreFixture;

namespace Konsul.Mesh.State.Tests.Restores;

public sealed class CatalogRestoreTests
{
    private StoreFixture _mesh = RestoreScene.NewMesh();

    private CatalogView Catalog => _mesh.View.Catalog;

    [Theory]
    [InlineData(WorkloadNodes.MetaKey, LivenessChecks.AppCheckPrefix + "api")]
    [InlineData(KubernetesCatalog.NamespaceKey, "ready")]
    [InlineData("konsul-agent", "ready")]
    public void Restore_InstanceReplacedSince_KeepsTheNewOneAlone(string nodeKind, string checkId)
    {
        _mesh.Do(new AssignVirtualAddresses());
        Start("old", nodeKind, Check(checkId, "api", "old"));
        var snapshot = _mesh.Save();
        Start("new", nodeKind, Check(checkId, "api", "new", CheckStatus.Warning));
        _mesh.Do(new Deregister { Node = "old" });
        var before = Catalog;

        _mesh.Restore(snapshot);

        Assert.Empty(Catalog.NodesChangedSince(before));
        Assert.Same(before.ConnectInstances("api").Single(), Catalog.ConnectInstances("api").Single());
        Assert.Equal(before.ConnectIndex("api"), Catalog.ConnectIndex("api"));
    }

    [Fact]
    public void Restore_ExternalServices_AreTheSnapshots_WithTodaysHealth()
    {
        _mesh.Register(Service("deleted", node: "x"), Check("up", "deleted", "x"));
        _mesh.Register(Service("edited", node: "y", port: 1), Check("up", "edited", "y"));
        var snapshot = _mesh.Save();
        _mesh.Do(new Deregister { Node = "x" });
        _mesh.Register(Service("edited", node: "y", port: 2), Check("up", "edited", "y", CheckStatus.Critical));
        _mesh.Register(Service("added", node: "z"));

        _mesh.Restore(snapshot);

        Assert.Equal(["x", "y"], Catalog.Nodes.Select(node => node.Name));
        Assert.Equal(
            [("deleted", 80, CheckStatus.Passing), ("edited", 1, CheckStatus.Critical)],
            Catalog.AllInstances.Select(i => (i.Id, i.Port, Catalog.StatusOf(i.Node, i.Id))));
    }

    [Fact]
    public void Restore_CheckedInstancesThatAreGone_ReturnAsCritical_UnlessTheirPortIsTaken()
    {
        StartServer("n1");
        _mesh.Register(Service("api", "gone", port: 1), Check("gone", "gone") with { Type = "tcp" });
        _mesh.Register(Service("api", "replaced", port: 2), Check("replaced", "replaced") with { Type = "tcp" });
        var snapshot = _mesh.Save();
        _mesh.Do(new Deregister { Node = "n1", ServiceIds = ["gone", "replaced"] });
        _mesh.Register(Service("api", "successor", port: 2), Check("successor", "successor") with { Type = "tcp" });

        _mesh.Restore(snapshot);

        Assert.Equal(
            [("gone", CheckStatus.Critical), ("successor", CheckStatus.Passing)],
            Catalog.Instances("api").Select(i => (i.Id, Catalog.StatusOf(i.Node, i.Id))));
    }

    [Theory]
    [InlineData(1, new[] { "new", "old" })]
    [InlineData(2, new[] { "old" })]
    public void Restore_OntoEmptyServers_BringsTheInstancesBack(byte meshId, string[] nodes)
    {
        Start("old", KubernetesCatalog.NamespaceKey, Check("ready", "api", "old"));
        for (var i = 0; i < 10; i++)
            _mesh.Set("history", $"{i}");
        var snapshot = _mesh.Save();
        _mesh = RestoreScene.NewMesh(meshId);
        StartServer("server");
        Start("new", KubernetesCatalog.NamespaceKey, Check("ready", "api", "new"));

        _mesh.Restore(snapshot);

        Assert.Equal(nodes, Catalog.ConnectInstances("api").Select(instance => instance.Node));
        Assert.Equal(CheckStatus.Passing, Catalog.StatusOf("old", "api"));
        Assert.NotNull(Catalog.Instance("server", "consul"));
    }

    [Fact]
    public void Restore_VersionsJudgedSince_KeepTheirVerdicts()
    {
        _mesh.Do(new SetDeployment { Rollout = Trial("good") });
        _mesh.Do(new SetDeployment { Rollout = Trial("bad") });
        var snapshot = _mesh.Save();
        var rollouts = _mesh.View.Rollouts;
        _mesh.Do(new SetDeployment { Rollout = rollouts.Find("good")!.Ended(RolloutStatus.Passed, "", default) });
        var reverted = rollouts.Find("bad")!.Ended(RolloutStatus.Reverted, "", default);
        _mesh.Do(new SetDeployment { Rollout = reverted with { IsRestored = true } });

        _mesh.Restore(snapshot);

        var versions = _mesh.View.Rollouts.VersionsOf("api");
        Assert.Equal(("good", "bad"), (versions.Released.SingleOrDefault(), versions.Rejected.SingleOrDefault()));
        Assert.DoesNotContain(_mesh.View.Rollouts.All, rollout => rollout.IsRunning);
    }

    [Fact]
    public void Restore_ImportsReplacedSince_AreKept()
    {
        var peer = new PeerMesh($"{Guid.Empty}.konsul", "dc1", [], []);
        _mesh.Do(new SetPeering { Peering = new() { Name = "east", Id = "i", Salt = "s", Session = "s", Mesh = peer } });
        _mesh.Do(new UpdateImports { Peer = "east", Session = "s", Services = [new() { Peer = "east", Name = "old" }] });
        var snapshot = _mesh.Save();
        _mesh.Do(new UpdateImports { Peer = "east", Session = "s", Removed = ["old"], Services = [new() { Peer = "east", Name = "new" }] });

        _mesh.Restore(snapshot);

        Assert.Equal(["new"], _mesh.View.Peerings.Imports("east").Select(import => import.Name));
        Assert.Equal(1, _mesh.View.Peerings.UsageOf("east").Services);
    }

    private static Rollout Trial(string version) => new()
    {
        Id = version,
        Stamp = new RevisionStamp(Rollout: version),
        Entries = [],
        Deployment = new DeploymentPlan("api", version, ["api"], []),
    };

    private void StartServer(string name)
    {
        _mesh.Do(new RegisterServer { Server = new() { Id = name, Name = name, RaftAddress = "a:1" } });
        _mesh.Register(Service("consul", node: name));
    }

    private void Start(string node, string kind, HealthCheck check) => _mesh.Do(new Register
    {
        Node = NodeOf(node) with { Meta = ImmutableSortedDictionary<string, string>.Empty.Add(kind, "1") },
        Services = [Service("api", node: node), Sidecar("api", node)],
        Checks = [check],
    });
}
