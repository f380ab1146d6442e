using System.Globalization;
using Konsul.Mesh.Bench.Cluster;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Wire.Mapping;

namespace Konsul.Mesh.Bench.Control;

/// <summary>
/// Shows whether a server's memory levels off while services come and go under ever new names. Each has instances, a token, config
/// entries, a key, blocking queries and a sidecar, and a steady fleet follows them all. The server runs under the chart's heap limit.
/// </summary>
internal sealed class ChurnFigures(PartRun run, SimulatedMesh mesh, Func<int, CancellationToken, Task> visit)
{
    private const int SteadyServices = 2;
    private const int Periods = 8;
    private const int ServicesPerPeriod = 750;
    private const int ServicesAtOnce = 8;
    private const int LimitMebibytes = 512;

    /// <summary>History and tombstones may grow to the quota. A small one is reached early, so that any later growth is a leak.</summary>
    private const string QuotaMebibytes = "32";

    public static async Task<IReadOnlyList<FigureRow>> RunAsync(PartRun run, CancellationToken cancel)
    {
        var folder = Path.Combine(run.Folder, "cluster");
        using var cgroup = new MemoryCgroup(run.Options.KonsulBin, run.Folder, LimitMebibytes, "konsul-server");
        using var mesh = new SimulatedMesh(SteadyServices);
        await using var cluster = await KonsulCluster.StartAsync(
            cgroup.Bin, folder, new RequestFiles(folder), run.Time, cancel, servers: 1,
            flags:
            [
                "--acl-enabled", "--initial-management-token", mesh.ManagementToken, "--csr-max-per-second", "0",
                "--state-quota-mib", QuotaMebibytes,
            ]);
        mesh.Api = cluster.Api(0);
        await mesh.CreateAsync(cancel);

        await using var fleet = new Fleet(run.Time);
        var roots = RootsFile.Parse(await Pairs.Http.Client.GetStringAsync(new Uri(mesh.Api, "connect/ca/roots?pem=true"), cancel));
        HostPort[] servers = [new("127.0.0.1", cluster.GrpcPort(0))];
        await fleet.StartAsync(mesh, servers, roots, run.Output, cancel);
        var figures = new ChurnFigures(run, mesh, (service, token) => fleet.VisitAsync(mesh, service, servers, roots, token));
        return await figures.MeasureAsync(cluster.Process(0).Id, cancel);
    }

    private async Task<IReadOnlyList<FigureRow>> MeasureAsync(int server, CancellationToken cancel)
    {
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = ServicesAtOnce, CancellationToken = cancel };
        List<double> megabytes = [];
        for (var period = 0; period < Periods; period++)
        {
            var first = SteadyServices + (period * ServicesPerPeriod);
            await Parallel.ForAsync(first, first + ServicesPerPeriod, parallel, ComeAndGoAsync);
            megabytes.Add(ProcStat.PrivateBytes(server) / 1e6);
            await run.Output.WriteLineAsync($"{(period + 1) * ServicesPerPeriod} services: {megabytes[^1]:0} MB", cancel);
        }

        // The first half fills the log's cache and the history, which have limits. A peak hides the rhythm of the collections.
        var (thirdQuarter, lastQuarter) = (megabytes[(Periods / 2)..(Periods * 3 / 4)].Max(), megabytes[(Periods * 3 / 4)..].Max());
        var name = string.Create(CultureInfo.InvariantCulture, $"private memory after {Periods * ServicesPerPeriod:N0} services");
        return
        [
            new(name, "MB", Spread.Of([lastQuarter]), null),
            new("private memory in the last quarter, against the third", "", Spread.Of([lastQuarter / thirdQuarter]), "< 1.1"),
        ];
    }

    private async ValueTask ComeAndGoAsync(int service, CancellationToken cancel)
    {
        var (name, ns) = (SimulatedMesh.NameOf(service), $"ns={SimulatedMesh.Namespace}");
        await mesh.RegisterAsync([service], 1, cancel, first: 1);
        await mesh.SetIntentionsAsync(name, ["*"], "allow", cancel);
        await mesh.SetRouterAsync(service, $"/{name}", cancel);
        await mesh.SendAsync(HttpMethod.Put, $"kv/churn/{name}", name, cancel);
        await visit(service, cancel);

        var instances = await mesh.SendAsync(HttpMethod.Get, $"health/service/{name}?{ns}&cached", null, cancel);
        var index = (long)instances![0]!["Service"]!["ModifyIndex"]!;
        var watch = mesh.SendAsync(HttpMethod.Get, $"catalog/service/{name}?{ns}&index={index}&wait=5s", null, cancel);
        foreach (var instance in (int[])[0, 1])
        {
            var node = SimulatedMesh.InstanceOf(service, instance).Id;
            await mesh.SendAsync(HttpMethod.Put, "catalog/deregister", new { Node = node }, cancel);
        }

        await watch;
        await mesh.SendAsync(HttpMethod.Delete, $"config/service-router/{name}?{ns}", null, cancel);
        await mesh.SendAsync(HttpMethod.Delete, $"config/service-intentions/{name}?{ns}", null, cancel);
        await mesh.SendAsync(HttpMethod.Delete, $"kv/churn/{name}", null, cancel);
    }
}
