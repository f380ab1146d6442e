using System.Collections.Immutable;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Discovery.Streams;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Rollouts;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.V1;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Discovery.Tests.Streams;

/// <summary>
/// What the stream of the pod "new" says of shedding. Its identity is backend, and it serves and calls the Service api, like "old".
/// </summary>
public sealed class RejectedInstanceTests : IDisposable
{
    private const string Proxy = "prod/backend-sidecar-proxy";

    private readonly TestMesh _mesh = new TestMesh().WithCa();
    private readonly DiscoveryMeter _meter = new();
    private readonly TranslationTracker _tracker;
    private ProxyTranslation _current;

    public RejectedInstanceTests()
    {
        var context = new StreamContext(
            _mesh.Store, TestMesh.Options, new ResourceCache(), NoRemoteServices.Instance, _meter, TimeProvider.System,
            NullLogger.Instance);
        _mesh.Store.Changed += context.Services.Publish;
        _mesh.Apply(new AssignVirtualAddresses());
        SetOld(isReady: true);
        _mesh.Pod("new", "prod", "10.1.0.2", [("backend", 0), ("api", 80)]);
        SetHold(isHeld: true);
        _tracker = new TranslationTracker(context, "new", Proxy, new EndpointVisibility([], () => null));
        _current = _tracker.Update(ProxyTranslator.Translate(_mesh.Store.View, "new", Proxy, TestMesh.Options, new())!)!;
    }

    public void Dispose()
    {
        _tracker.Dispose();
        _meter.Dispose();
    }

    [Fact]
    public void Instance_ShedsItsCalls_OnlyOnceItIsRejected()
    {
        Assert.False(ShedsCalls());
        Decide(RolloutStatus.Running);
        Assert.False(ShedsCalls());

        Decide(RolloutStatus.Reverted);

        Assert.True(ShedsCalls());
    }

    [Fact]
    public void RejectedInstance_KeepsItsCalls_WhileNoOtherServes()
    {
        Decide(RolloutStatus.Reverted);
        Assert.True(ShedsCalls());

        SetOld(isReady: false);
        Assert.False(ShedsCalls());

        SetOld(isReady: true);
        Assert.True(ShedsCalls());
    }

    [Fact]
    public void RejectedInstance_KeepsItsCalls_WithoutAHold()
    {
        Decide(RolloutStatus.Reverted);
        Assert.True(ShedsCalls());

        SetHold(isHeld: false);

        Assert.False(ShedsCalls());
    }

    [Fact]
    public void RejectedInstance_ThatIsPromoted_KeepsItsCalls()
    {
        Decide(RolloutStatus.Reverted);
        Assert.True(ShedsCalls());

        Decide(RolloutStatus.Promoted, id: "second");

        Assert.False(ShedsCalls());
    }

    /// <summary>Updates the translation only if a watch has fired, so that a missing topic shows.</summary>
    private bool ShedsCalls()
    {
        _current = _tracker.IsCurrent ? _current : _tracker.Update(_current)!;
        var inbound = _current.Resources.Of(ResourceType.Listener)[ResourceNames.Inbound];
        return Listener.Parser.ParseFrom(inbound.Wire.Body).Inbound.ShedsCalls;
    }

    private void SetOld(bool isReady) => _mesh.Pod("old", "prod", "10.1.0.1", [("other", 0), ("api", 80)], isReady);

    private void SetHold(bool isHeld)
    {
        var catalog = _mesh.Store.View.Catalog;
        ImmutableArray<ServiceInstance> records =
        [
            .. catalog.InstancesOn("new").Select(record => record with
            {
                Meta = record.Meta.SetItem(GuardedVersions.VersionKey, "b").SetItem(GuardedVersions.GuardKey, "1m"),
            }),
        ];
        var checks = records.SelectMany(record => catalog.ChecksOnly("new", record.Id)).Select(check => check with
        {
            Status = isHeld ? CheckStatus.Critical : CheckStatus.Passing,
            Output = isHeld ? GuardedVersions.HeldOutput : "",
        });
        _mesh.Apply(new Register { Node = catalog.Node("new")!, Services = records, Checks = [.. checks] });
    }

    private void Decide(RolloutStatus status, string id = "first")
    {
        var plan = new DeploymentPlan("prod/backend", "b", ["prod/api"], []);
        var rollout = _mesh.Store.View.Rollouts.Find(id) ?? new Rollout { Id = id, Stamp = new(), Entries = [], Deployment = plan };
        _mesh.Apply(new SetDeployment { Rollout = rollout with { Status = status, IsRestored = status == RolloutStatus.Reverted } });
    }
}
