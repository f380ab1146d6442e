using System.Net;
using System.Text.Json.Nodes;
using k8s.Models;
using Konsul.Mesh.Kubernetes.Clusters;
using Konsul.Mesh.Kubernetes.Runtime;

namespace Konsul.Mesh.Kubernetes.Tests.Clusters;

public sealed class ServerScalerTests : IDisposable
{
    internal static readonly Release Installed = new(3, "dc1", "dc1", Federated: false, Etcd: false, "info", "deny");

    private readonly List<string> _events = [];
    private readonly ResourceCache<V1Pod> _pods = new();
    private readonly FakeServers _servers;
    private readonly ServerClient _client;
    private ServerSet _set = new(Installed, "mesh") { HasVolumes = true, HasJoinAddresses = true };

    public ServerScalerTests()
    {
        _servers = new FakeServers(_events);
        _client = new ServerClient(_servers, new Uri("http://127.0.0.1"), () => null, TimeProvider.System);
    }

    [Fact]
    public async Task Step_FewerReplicas_RemovesEachPeerBeforeItsPod_AndItsClaimAfter()
    {
        Run(3);

        Assert.Equal("waiting for konsul-server-2 to stop", await ConvergeAsync("""{"replicas": 1}"""));
        _pods.Remove(Pod(2));
        await ConvergeAsync("""{"replicas": 1}""");
        _pods.Remove(Pod(1));
        Assert.Null(await ConvergeAsync("""{"replicas": 1}"""));

        Assert.Equal(
            ["remove 2", "scale 2", "delete data-konsul-server-2", "remove 1", "scale 1", "delete data-konsul-server-1"], _events);
        Assert.Equal((1, false), (_set.Members, _set.IsRemoving));
    }

    [Fact]
    public async Task Step_RemainingServerIsNotReady_RemovesNothing_AndCanBeCalledOff()
    {
        Run(3);
        _pods.Upsert(Pod(1, ready: false));

        Assert.Equal("konsul-server-1 must be ready before konsul-server-2 is removed", await ConvergeAsync("""{"replicas": 2}"""));
        Assert.Null(await ConvergeAsync("{}"));

        Assert.Empty(_events);
        Assert.False(_set.IsRemoving);
    }

    [Fact]
    public async Task Step_LeaderRefusesTheRemoval_KeepsThePod()
    {
        Run(3);
        _servers.Refuses = true;

        await Assert.ThrowsAsync<ServerException>(() => ConvergeAsync("""{"replicas": 2}"""));

        Assert.Empty(_events);
    }

    [Fact]
    public async Task Step_RemovedPeerIsWantedAgain_GetsANewVolumeFirst()
    {
        Run(3);
        _servers.Members.Remove(2);
        _set = _set with { IsRemoving = true };

        await ConvergeAsync("{}");
        _pods.Remove(Pod(2));
        await ConvergeAsync("{}");

        Assert.Equal(["scale 2", "delete data-konsul-server-2", "scale 3"], _events);
    }

    [Fact]
    public async Task Step_PodsWereScaledAwayByHand_BringsThemBackBeforeRemovingOne()
    {
        Run(5);
        _set = _set with { Replicas = 2 };
        Array.ForEach([2, 3, 4], ordinal => _pods.Remove(Pod(ordinal)));

        Assert.Equal("konsul-server-2 must be ready before konsul-server-4 is removed", await ConvergeAsync("""{"replicas": 2}"""));

        Assert.Equal(["scale 5"], _events);
    }

    [Fact]
    public async Task Step_ScaledToZero_StaysStopped()
    {
        Run(3);
        _set = _set with { Replicas = 0 };

        Assert.Contains("scaled to 0", await ConvergeAsync("{}"), StringComparison.Ordinal);
        Assert.Empty(_events);
    }

    [Fact]
    public async Task Step_Etcd_StopsTheServerBeforeRemovingIt()
    {
        Run(3);
        _set = _set with { Release = Installed with { Etcd = true, Replicas = 2 }, HasJoinAddresses = false };

        await ConvergeAsync("{}");
        _pods.Remove(Pod(2));
        await ConvergeAsync("{}");

        Assert.Equal(["scale 2", "remove 2", "delete data-konsul-server-2"], _events);
        Assert.Empty(_set.Env);
    }

    [Theory]
    [InlineData(true, 3)]
    [InlineData(false, 1)]
    public async Task Step_SingleServerGrows_OnlyWithAJoinAddressAndAVolume(bool hasVolumes, int replicas)
    {
        Run(1);
        _set = _set with { Release = Installed with { Replicas = 1 }, HasJoinAddresses = false, HasVolumes = hasVolumes };

        await ConvergeAsync("""{"replicas": 3}""");

        Assert.Equal(replicas, _set.Replicas);
        Assert.Equal(hasVolumes ? "konsul-server-peers.mesh.svc:7000" : null, _set.Env.GetValueOrDefault("KONSUL_RETRY_JOIN"));
    }

    [Fact]
    public async Task Step_Settings_BecomeVariablesOnlyWhileTheyDifferFromTheRelease()
    {
        Run(3);

        await ConvergeAsync("""{"mesh": {"intentions": false}, "observability": {"logging": {"level": "debug"}}}""");
        var overridden = _set;
        await ConvergeAsync("""{"mesh": {"intentions": true}, "observability": {"logging": {"level": "info"}}}""");

        Assert.Equal([new("KONSUL_DEFAULT_INTENTION_POLICY", "allow"), new("KONSUL_LOG_LEVEL", "debug")], overridden.Env.ToList());
        Assert.Equal(
            """[{"name":"KONSUL_DEFAULT_INTENTION_POLICY","$patch":"delete"},{"name":"KONSUL_LOG_LEVEL","$patch":"delete"}]""",
            overridden.PatchTo(_set, "1")!["spec"]!["template"]!["spec"]!["containers"]![0]!["env"]!.ToJsonString());
    }

    [Theory]
    [InlineData("""{"mesh": {"intentions": false}}""", true, true)]
    [InlineData("""{"mesh": {"intentions": false}}""", false, false)]
    [InlineData("{}", true, false)]
    public async Task ApplyDefaultAllow_OpensTheClusterOnlyOnceAllServersAskForIt(string spec, bool isRolledOut, bool opens)
    {
        Run(3);
        await ConvergeAsync(spec);
        var scaler = new ServerScaler(_client, _pods, (_, _) => Task.CompletedTask);

        Assert.Null(await scaler.ApplyDefaultAllowAsync(_set with { IsRolledOut = isRolledOut }, TestContext.Current.CancellationToken));

        Assert.Equal(opens ? ["/v1/mesh/security?default-intention-policy=allow"] : [], _events);
    }

    public void Dispose()
    {
        _client.Dispose();
        _servers.Dispose();
    }

    private static V1Pod Pod(int ordinal, bool ready = true) => new()
    {
        Metadata = new V1ObjectMeta { Name = ServerSet.PodName(ordinal), NamespaceProperty = "mesh" },
        Status = new V1PodStatus { Conditions = [new V1PodCondition { Type = "Ready", Status = ready ? "True" : "False" }] },
    };

    private void Run(int servers)
    {
        _set = _set with { Replicas = servers, Members = servers };
        _servers.Members.AddRange(Enumerable.Range(0, servers));
        _servers.Members.ForEach(ordinal => _pods.Upsert(Pod(ordinal)));
    }

    private async Task<string?> ConvergeAsync(string spec)
    {
        var scaler = new ServerScaler(_client, _pods, (name, _) =>
        {
            _events.Add($"delete {name}");
            return Task.CompletedTask;
        });
        for (var steps = 0; steps < 20; steps++)
        {
            var (next, waiting) = await scaler.StepAsync(
                _set, new ClusterSpec(JsonNode.Parse(spec)!.AsObject()), TestContext.Current.CancellationToken);
            if (_set.PatchTo(next, "1") is null)
                return waiting;
            if (next.Replicas != _set.Replicas)
                _events.Add($"scale {next.Replicas}");
            _set = next;
        }

        throw new InvalidOperationException("the steps do not end");
    }

    /// <summary>The operator API of servers whose IDs are their ordinals.</summary>
    private sealed class FakeServers(List<string> events) : HttpMessageHandler
    {
        public List<int> Members { get; } = [];

        public bool Refuses { get; set; }

        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            var body = "";
            if (request.Method == HttpMethod.Put)
            {
                events.Add(request.RequestUri!.PathAndQuery);
            }
            else if (request.Method == HttpMethod.Get)
            {
                var (raft, autopilot) = (new JsonArray(), new JsonObject());
                foreach (var id in Members)
                {
                    raft.Add(new JsonObject { ["ID"] = $"{id}", ["Node"] = ServerSet.PodName(id) });
                    autopilot[$"{id}"] = new JsonObject { ["ID"] = $"{id}", ["Name"] = ServerSet.PodName(id) };
                }

                var isRaft = request.RequestUri!.AbsolutePath == "/v1/operator/raft/configuration";
                body = new JsonObject { ["Servers"] = isRaft ? (JsonNode)raft : autopilot }.ToJsonString();
            }
            else if (Refuses)
            {
                return Task.FromResult(new HttpResponseMessage(HttpStatusCode.InternalServerError));
            }
            else
            {
                var id = Members.Single(i => request.RequestUri!.PathAndQuery == $"/v1/operator/raft/peer?id={i}");
                Members.Remove(id);
                events.Add($"remove {id}");
            }

            return Task.FromResult(new HttpResponseMessage { Content = new StringContent(body) });
        }
    }
}
