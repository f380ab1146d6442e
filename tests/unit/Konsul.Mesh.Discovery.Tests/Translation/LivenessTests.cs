using Google.Protobuf;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.Wire.Mapping;

namespace Konsul.Mesh.Discovery.Tests.Translation;

/// <summary>How the liveness of a server's node affects sidecars registered through it.</summary>
public sealed class LivenessTests
{
    private readonly StateStore _store = new();
    private ulong _index;
    private string _node = "n";

    [Fact]
    public void Translate_NodeGoneSidecarKnown_GoesByTheSidecarsOwnStream()
    {
        Register(CheckStatus.Critical, Check("sidecar:s", CheckStatus.Passing, "s", LivenessChecks.SidecarType));
        Assert.False(Assert.Single(EndpointsTranslator.Translate(_store.View, "web")).IsSilent);

        Register(CheckStatus.Passing, Check("sidecar:s", CheckStatus.Critical, "s", LivenessChecks.SidecarType));
        Assert.True(Assert.Single(EndpointsTranslator.Translate(_store.View, "web")).IsSilent);
    }

    [Fact]
    public void Translate_NodeGoneSidecarNeverSeen_IsGoneToo()
    {
        Register(CheckStatus.Critical);
        Assert.Empty(EndpointsTranslator.Translate(_store.View, "web"));

        Register(CheckStatus.Passing);
        Assert.Single(EndpointsTranslator.Translate(_store.View, "web"));
    }

    [Theory]
    [InlineData(true, "no heartbeat")]
    [InlineData(true, "agent gone")]
    [InlineData(true, "agent gone", "stream lost")]
    [InlineData(true, "sidecar port timeout")]
    [InlineData(true, "sidecar port timeout", "app timeout")]
    [InlineData(true, "stream lost", "ttl expired")]
    [InlineData(false, "app timeout")]
    [InlineData(false, "ttl expired")]
    [InlineData(false, "stream lost", "sidecar port refused")]
    [InlineData(false, "stream lost", "app timeout at the agent")]
    [InlineData(false, "no heartbeat", "maintenance")]
    public void Translate_CriticalChecks_KeepsTheInstanceOnlyIfNoFailureIsKnown(bool isKept, params string[] faults)
    {
        var checks = faults.Select(fault => fault switch
        {
            "no heartbeat" => Critical(fault, "web", "ttl", LivenessChecks.NoHeartbeat),
            "agent gone" => Critical(LivenessChecks.NodeCheckId, "", "", LivenessChecks.NodeGone),
            "stream lost" => Critical(fault, "s", LivenessChecks.SidecarType, ""),
            "sidecar port timeout" => Critical(fault, "s", "tcp", "Timed out after 10s"),
            "sidecar port refused" => Critical(fault, "s", "tcp", "TCP connect 10.0.0.1:1: Connection refused"),
            "app timeout" => Critical(fault, "web", "http", "Timed out after 10s"),
            "app timeout at the agent" => Critical(fault, "web", "", "Timed out after 10s"),
            "ttl expired" => Critical(fault, "web", "ttl", "TTL expired: no report for 10s. Last output: "),
            _ => Critical(fault, "web", "maintenance", "Timed out after the upgrade"),
        });

        Register(CheckStatus.Passing, [.. checks]);

        Assert.Equal(isKept ? [true] : [], EndpointsTranslator.Translate(_store.View, "web").Select(e => e.IsSilent));

        static HealthCheck Critical(string id, string service, string type, string output) =>
            Check(id, CheckStatus.Critical, service, type) with { Output = output };
    }

    [Theory]
    [InlineData(CheckCause.Reported, "503 Service Unavailable Output: Network is unreachable", false)]
    [InlineData(CheckCause.NoResponse, "", true)]
    public void Translate_StatedCause_OutranksTheOutput(CheckCause cause, string output, bool isKept)
    {
        var streamLost = Check("sidecar:s", CheckStatus.Critical, "s", LivenessChecks.SidecarType);
        var app = Check("app", CheckStatus.Critical, "web", "http") with { Output = output, StatedCause = cause };

        Register(CheckStatus.Passing, streamLost, app);

        Assert.Equal(isKept ? [true] : [], EndpointsTranslator.Translate(_store.View, "web").Select(e => e.IsSilent));
    }

    /// <summary>So the state stays the one that a server of 0.5.0 computes from the same log.</summary>
    [Fact]
    public void Register_CauseThatTheOutputImplies_IsNotStored()
    {
        var check = Check("app", CheckStatus.Critical, "web", "http") with { Output = "Timed out after 10s" };

        Register(CheckStatus.Passing, check with { StatedCause = CheckCause.NoResponse });

        var stored = _store.View.Catalog.Check("n", "app")!;
        Assert.Equal((null, CheckCause.NoResponse), (stored.StatedCause, stored.Cause()));
    }

    [Fact]
    public void ForPeers_HeldEndpoints_AreSilentOnesOnlyWhileThereIsNoOther()
    {
        Model.Snapshots.Endpoint old = new("old", "10.0.0.1", 1, 1), held = new("new", "10.0.0.2", 1, 1);
        held = held with { IsHeld = true, IsDirectOnly = true, TrialPercent = 20 };

        Assert.Equal([old], EndpointsTranslator.ForPeers([old, held]));
        Assert.Equal([old with { IsSilent = true }], EndpointsTranslator.ForPeers([old with { IsSilent = true }, held]));
        Assert.Equal(
            [new("new", "10.0.0.2", 1, 1) { IsSilent = true }], EndpointsTranslator.ForPeers([old with { IsDirectOnly = true }, held]));
    }

    [Fact]
    public void ForDatacenters_HeldEndpoints_StayHeldEvenBehindGateways_AndOnlyWhileNoneIsHealthy()
    {
        Model.Snapshots.Endpoint old = new("old", "10.0.0.1", 1, 1), held = new("new", "10.0.0.2", 1, 1);
        held = held with { IsHeld = true, IsDirectOnly = true, TrialPercent = 20 };
        Assert.Equal([old], EndpointsTranslator.ForDatacenters([old, held]));

        var exported = EndpointsTranslator.ForDatacenters([old with { IsSilent = true }, held]);
        var wire = EndpointsMapping.ToWire(exported.Select(e => e with { Gateways = "10.0.0.9:443" }));

        Assert.Null(EndpointsMapping.TryRead("web", wire.ToByteString(), out var read));
        Assert.Equal([(false, false, 0), (true, true, 0)], read!.Endpoints.Select(e => (e.IsHeld, e.IsDirectOnly, e.TrialPercent)));
    }

    [Theory]
    [InlineData(1, 3)]
    [InlineData(2, 2)]
    [InlineData(3, 4)]
    [InlineData(4, 4)]
    public void ToWire_SomeOfFourAreSilent_AReleasedProxyUsesThemOnlyAsTheMajority(int silent, int balanced)
    {
        for (var i = 0; i < 4; i++)
        {
            _node = $"n{i}";
            var status = i < silent ? CheckStatus.Critical : CheckStatus.Passing;
            Register(CheckStatus.Passing, Check("sidecar:s", status, "s", LivenessChecks.SidecarType));
        }

        var wire = EndpointsMapping.ToWire(EndpointsTranslator.Translate(_store.View, "web"));

        Assert.Equal(balanced, wire.Endpoints_.Count);
        Assert.Null(EndpointsMapping.TryRead("web", wire.ToByteString(), out var read));
        Assert.Equal(silent, read!.Endpoints.Count(e => e.IsSilent));
    }

    private void Register(CheckStatus node, params HealthCheck[] checks)
    {
        var command = new Register
        {
            Node = new Node { Name = _node, Address = "10.0.0.1" },
            Services =
            [
                new ServiceInstance { Node = _node, Id = "web", Name = "web" },
                new ServiceInstance
                {
                    Node = _node, Id = "s", Name = "s", Kind = ServiceKind.ConnectProxy, Port = 1,
                    Proxy = new ProxyRegistration { DestinationServiceName = "web", DestinationServiceId = "web" },
                },
            ],
            Checks =
            [
                .. checks.Append(Check(LivenessChecks.NodeCheckId, node, "", "")).DistinctBy(c => c.CheckId)
                    .Select(c => c with { Node = _node }),
            ],
        };
        Assert.True(_store.Apply(++_index, CommandCodec.Encode(command)).Success);
    }

    private static HealthCheck Check(string id, CheckStatus status, string service, string type) =>
        new() { Node = "n", CheckId = id, Name = id, Status = status, ServiceId = service, Type = type };
}
