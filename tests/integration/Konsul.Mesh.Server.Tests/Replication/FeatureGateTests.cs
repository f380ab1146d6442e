using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Versioning;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Registration;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Cluster;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.Kv;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Telemetry.Metrics;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Replication;

public sealed class FeatureGateTests
{
    private const string Previous = "0.5.0";
    private static readonly KvPurge Purge = new() { Key = "a" };
    private readonly ReplicatedState _state;

    public FeatureGateTests()
    {
        var time = new ManualTimeProvider();
        _state = new ReplicatedState(new StateStore(), "a", new MeshMetrics(new MetricRegistry(time)).Log, time);
        _state.Attach(new ManualRoleLog(), null);
        Start("a", ServerOptions.ProgramVersion, ServerFeatures.Current);
        Start("b", Previous, ServerFeatures.Baseline);
    }

    [Fact]
    public async Task Propose_FollowsUpgradeRollbackAndRemoval()
    {
        var refusal = await Assert.ThrowsAsync<ApiException>(() => _state.ProposeAsync(new Batch { Commands = [Purge] }, default));
        Assert.Equal(503, refusal.Status);
        Assert.EndsWith("or remove, b", refusal.Message, StringComparison.Ordinal);

        Start("b", ServerOptions.ProgramVersion, ServerFeatures.Current);
        Assert.True(_state.Features.IsEnabled(ServerFeatures.KvPurge));
        Start("b", Previous, ServerFeatures.Baseline);
        Assert.False(_state.Features.IsEnabled(ServerFeatures.KvPurge));
        Apply(_state.Store, new RemoveServer { Id = "b" });
        Assert.True(_state.Features.IsEnabled(ServerFeatures.KvPurge));
    }

    [Fact]
    public async Task Propose_ConcurrencySettings_WaitForEveryServer()
    {
        ConfigEntry[] entries =
        [
            new ServiceDefaults { Name = "api", ConcurrencyLimit = "4" },
            new ServiceDefaults { Name = "api", CallerPriority = ["web"] },
            new ProxyDefaults { Name = "global", ConcurrencyLimit = "auto" },
        ];
        foreach (var entry in entries)
        {
            var refusal = await Assert.ThrowsAsync<ApiException>(() => _state.ProposeAsync(new SetConfigEntry { Entry = entry }, default));
            Assert.Contains("concurrency_limit", refusal.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Enabled_RecordOfAStoppedOutdatedServer_HoldsBackNoBaselineFeature()
    {
        Start("b", "0.1.0", []);

        Assert.Equal(ServerFeatures.Baseline, _state.Features.Enabled);
    }

    [Fact]
    public void Enabled_AnnouncementRestoredAfterARollback_IsIgnored()
    {
        Start("b", ServerOptions.ProgramVersion, ServerFeatures.Current);
        Apply(_state.Store, new RegisterServer { Server = Member("b", Previous) });

        Assert.Equal(ServerFeatures.Baseline, _state.Features.Enabled);
    }

    /// <summary>A 0.5.0 server holds back each of its features that a server does not announce.</summary>
    [Fact]
    public void Announcement_HasEveryFeatureOfThePreviousRelease()
    {
        const string Released = "basic_auth ca_issuer client_prefixes config_history config_sets datacenter_failover edge egress "
            + "extended_ca external_authorization gateway_api guarded_deployments history_budgets key_rotation kubernetes_clusters "
            + "large_values login_methods mysql_credentials namespaces oidc_login peering postgres_roots proxyless re2_patterns "
            + "report_pacing rollout_outcomes secrets";

        var announced = AnnouncedFeatures.ToMeta(ServerOptions.ProgramVersion).Select(pair => pair.Key);

        Assert.Empty(Released.Split(' ').Select(feature => $"ft_{feature}").Except(announced));
    }

    private static void Apply(StateStore store, Command command) =>
        Assert.True(store.Apply(store.View.Index + 1, CommandCodec.Encode(command)).Success);

    private static ServerMember Member(string name, string version) =>
        new() { Id = name, Name = name, RaftAddress = "x", Version = version };

    private void Start(string name, string version, IEnumerable<string> features)
    {
        var own = OwnRegistration.Of(new ServerIdentity(name, Guid.NewGuid(), "dc1", "dc1", "10.0.0.9", version));
        var service = own.Services[0];
        var meta = service.Meta.Clear().Add("version", version).AddRange(features.Select(f => KeyValuePair.Create($"ft_{f}", "1")));
        Apply(_state.Store, new RegisterServer { Server = Member(name, version) });
        Apply(_state.Store, own with { Services = [service with { Meta = meta }] });
    }
}
