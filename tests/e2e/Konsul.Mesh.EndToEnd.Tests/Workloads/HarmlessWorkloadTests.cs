using System.Globalization;
using Konsul.Mesh.TestKit.Neighbors;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Workloads;

/// <summary>
/// No protection fails a call that would have worked: one that succeeds through HAProxy succeeds through the mesh. SEED selects other
/// workloads, and WORKLOADS how many each mesh gets.
/// </summary>
public sealed class HarmlessWorkloadTests(ITestOutputHelper output)
{
    private const int Shipped = ProxyLimits.SidecarMebibytes;
    private const int Smallest = ProxyLimits.SmallSidecarMebibytes;
    private const int MiB = 1024 * 1024;

    private static readonly int Seed = Number("SEED", 1);
    private static readonly int WorkloadsPerMesh = Number("WORKLOADS", 3);

    /// <summary>Workloads that earlier versions or other proxies have failed.</summary>
    private static readonly Dictionary<string, Workload> Known = new()
    {
        ["event streams"] = new(WorkloadProtocol.Http1, CallKind.Stream, 1200, Arrival.Reconnect),
        ["gRPC downloads"] = new(WorkloadProtocol.Grpc, CallKind.Download, 300, Arrival.Burst) { Bytes = 2 * MiB },
        ["HTTP/2 uploads"] = new(WorkloadProtocol.Http2, CallKind.Upload, 300, Arrival.Burst) { Bytes = 1_000_000 },

        ["a cold start"] = Lasting(second => (int)Math.Max(5, 1000 * (6 - second))),
        ["a dependency that gets slower"] = Lasting(second => (int)Math.Clamp(200 * (second - 4), 10, 2000)),
        ["routes that differ a hundredfold"] = Lasting(second => (int)(second * 100) % 10 < (second < 8 ? 1 : 9) ? 1000 : 10),

        // istio/istio#42560
        ["long gRPC downloads"] = new(WorkloadProtocol.Grpc, CallKind.Download, 8, Arrival.Burst) { Bytes = 128 * MiB },

        // istio/istio#7061
        ["gRPC streams on a connection each"] = new(WorkloadProtocol.Grpc, CallKind.Stream, 400, Arrival.Steady),
    };

    public static TheoryData<string> KnownNames => [.. Known.Keys];

    public static MatrixTheoryData<NeighborRoute, int> Meshes => new(Enum.GetValues<NeighborRoute>(), [Shipped, Smallest]);

    [Theory]
    [MemberData(nameof(Meshes))]
    public async Task DrawnWorkloads_LoseNoCall(NeighborRoute route, int sidecarMebibytes)
    {
        await using var mesh = await WorkloadMesh.StartAsync(route, sidecarMebibytes, output);
        var random = new Random((Seed * 10_000) + ((int)route * 1000) + sidecarMebibytes);

        List<string> faults = [];
        for (var i = 0; i < WorkloadsPerMesh; i++)
        {
            faults.AddRange(await mesh.FindFaultsAsync(Workload.Draw(random, RangeOf(route, sidecarMebibytes))));
        }

        Assert.True(faults.Count == 0, $"Seed {Seed}:\n{string.Join('\n', faults)}");
    }

    [Theory]
    [MemberData(nameof(KnownNames))]
    public async Task KnownWorkloads_AtTheShippedLimit_LoseNoCall(string name)
    {
        await using var mesh = await WorkloadMesh.StartAsync(NeighborRoute.Sidecars, Shipped, output);

        var faults = await mesh.FindFaultsAsync(Known[name]);

        Assert.True(faults.Length == 0, string.Join('\n', faults));
    }

    /// <summary>
    /// A smaller sidecar has no room for all of these, and refuses some. That must cost no other call, during the overload or after
    /// it (envoyproxy/envoy#21923).
    /// </summary>
    [Fact]
    public async Task OtherCalls_BesideAndAfterUploadsBeyondTheRange_AllSucceed()
    {
        await using var mesh = await WorkloadMesh.StartAsync(NeighborRoute.Sidecars, ProxyLimits.FloodMebibytes, output);
        var uploads = new Workload(WorkloadProtocol.Http1, CallKind.Upload, 3000, Arrival.Burst) { Bytes = 100_000 };

        var beside = await mesh.FindFaultsAsync(uploads, isBeyondTheRange: true);
        var after = await mesh.FindFaultsAsync(Known["event streams"]);

        Assert.True(beside.Length + after.Length == 0, string.Join('\n', [.. beside, .. after]));
    }

    /// <summary>An oracle that lost calls itself would excuse every fault.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task HaProxy_WithEachProtocolAndKind_LosesNoCall(bool hasTls)
    {
        Assert.SkipWhen(Programs.Find("haproxy") is null, "haproxy is not installed");
        Workload[] workloads =
        [
            new(WorkloadProtocol.Http1, CallKind.Stream, 300, Arrival.Burst),
            new(WorkloadProtocol.Http2, CallKind.Upload, 30, Arrival.Burst) { Bytes = 100_000, CallsPerClient = 10 },
            new(WorkloadProtocol.Grpc, CallKind.Download, 300, Arrival.Burst) { Bytes = 100_000 },
            new(WorkloadProtocol.WebSocket, CallKind.Small, 300, Arrival.Wake),
            new(WorkloadProtocol.Tcp, CallKind.Upload, 300, Arrival.Burst) { Bytes = 100_000 },
        ];

        foreach (var workload in workloads)
        {
            Assert.Empty((await HaProxyOracle.RunAsync(workload, hasTls)).Lost);
        }
    }

    /// <summary>100 calls a second, for long enough that an automatic concurrency limit could take them for an overload.</summary>
    private static Workload Lasting(Func<double, int> appMillisecondsAt) =>
        new(WorkloadProtocol.Http1, CallKind.Small, 2000, Arrival.Steady) { SteadySeconds = 20, AppMillisecondsAt = appMillisecondsAt };

    /// <summary>What docs/guides/sizing.md promises. Without kmux and at the ingress, each connection has TLS of its own.</summary>
    private static WorkloadRange RangeOf(NeighborRoute route, int sidecarMebibytes) => (sidecarMebibytes, route) switch
    {
        (Smallest, _) => new WorkloadRange(100, 20),
        (_, NeighborRoute.SidecarsWithoutKmux or NeighborRoute.Ingress) => new WorkloadRange(3000, 1000),
        _ => new WorkloadRange(5000, 1500),
    };

    private static int Number(string variable, int fallback) =>
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text ? int.Parse(text, CultureInfo.InvariantCulture) : fallback;
}
