using System.Net;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Bench.Certificates;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Bench.Sidecar;

/// <summary>
/// CPU from accepting to closing an mTLS connection, at a sidecar, a server's gRPC port and HAProxy. All get the same certificates. Each
/// round issues new ones and presents them twice, because a verified certificate is cached.
/// </summary>
internal static class HandshakeFigures
{
    private const int Peers = 300;
    private const int Clients = 4;
    private const string Goal = "at most 1.5";

    /// <summary>Reported apart: they include the growth of heaps and pools, which a first wave of reconnects pays too.</summary>
    private const int ColdRounds = 3;

    public static async Task<IReadOnlyList<FigureRow>> RunAsync(PartRun run, CancellationToken cancel)
    {
        await run.Server.PutAsync("connect/ca/configuration", JsonNode.Parse("""{"Config":{"CSRMaxPerSecond":0}}"""), cancel);
        var files = new MeshCertificates(run.Folder);
        var roots = await Http.Client.GetFromJsonAsync<JsonObject>(new Uri(run.Server.Api, "connect/ca/roots"), cancel);
        await File.WriteAllTextAsync(files.Authority, (string?)roots!["Roots"]![0]!["RootCert"], cancel);
        await IssueAsync(run, "api", files.Server, cancel);
        await IssueAsync(run, "web", files.Client, cancel);
        var setup = new PairSetup(run.Folder, files, FreePorts.Next(), run.Time);
        await using var started = new DisposableList();
        var haproxies = HaProxyBuild.Installed(run.Options)
            .Select(program => started.Add(HaProxyPair.Start(setup.For(program) with { HaProxy = program }, "tuned")))
            .ToArray();
        await using var konsul = await KonsulPair.StartAsync(run.Options.KonsulBin, setup.For("konsul"), run.Server, cancel);
        Subject[] subjects =
        [
            .. haproxies.Select(pair => new Subject(pair.Name, pair.Inbound.Id, pair.InboundPort, "h2") { IsReference = true }),
            new("sidecar", konsul.Inbound.Id, konsul.InboundPort, "kmux/1"),
            new("server", run.Server.Pid, IPEndPoint.Parse(run.Server.Grpc).Port, "h2"),
        ];
        var rounds = Enumerable.Range(0, (ColdRounds + run.Options.Rounds) * Peers)
            .Select(i => Path.Combine(run.Folder, $"peer-{i}.pem")).Chunk(Peers).ToArray();
        foreach (var path in rounds.SelectMany(peers => peers))
        {
            await IssueAsync(run, Path.GetFileNameWithoutExtension(path), path, cancel);
        }

        using var client = new HandshakeClient();
        foreach (var (round, peers) in rounds.Index())
        {
            foreach (var subject in round % 2 == 0 ? subjects : Enumerable.Reverse(subjects))
            {
                subject.FirstSeen.Add(Measure(client, subject, peers, cancel));
                subject.Repeated.Add(Measure(client, subject, peers, cancel));
            }
        }

        return
        [
            .. Rows(subjects, "first-seen peer", s => s.FirstSeen[ColdRounds..], Goal),
            .. Rows(subjects, "repeated peer", s => s.Repeated[ColdRounds..], Goal),
            .. Rows(subjects, "first-seen peer, new process", s => [s.FirstSeen[..ColdRounds].Average()], null),
        ];
    }

    private static double Measure(HandshakeClient client, Subject subject, string[] peers, CancellationToken cancel)
    {
        var before = ProcStat.CpuMicroseconds(subject.Pid);
        try
        {
            subject.Negotiated.UnionWith(peers.AsParallel().WithDegreeOfParallelism(Clients).WithCancellation(cancel)
                .Select(peer => client.Connect(subject.Port, subject.Protocol, peer)));
        }
        catch (AggregateException e)
        {
            throw new BenchException($"{subject.Name}: {e.InnerExceptions[0].Message}");
        }

        return (ProcStat.CpuMicroseconds(subject.Pid) - before) / peers.Length;
    }

    private static FigureRow[] Rows(Subject[] subjects, string load, Func<Subject, List<double>> costs, string? goal)
    {
        var reference = subjects.Where(s => s.IsReference).MinBy(s => Spread.Of(costs(s)).Median)!;
        return
        [
            .. subjects.Select(s => new FigureRow(
                $"CPU per handshake, {load}, {s.Name} ({string.Join(", ", s.Negotiated)})", "us", Spread.Of(costs(s)), null)),
            .. subjects.Where(s => !s.IsReference).Select(s => new FigureRow(
                $"CPU per handshake, {load}, {s.Name} / {reference.Name}", "x",
                Spread.Of(costs(s).Zip(costs(reference), (own, other) => own / other)), goal)),
        ];
    }

    private static async Task IssueAsync(PartRun run, string service, string path, CancellationToken cancel)
    {
        var leaf = await Http.Client.GetFromJsonAsync<JsonObject>(new Uri(run.Server.Api, $"agent/connect/ca/leaf/{service}"), cancel);
        await File.WriteAllTextAsync(path, $"{leaf!["CertPEM"]}\n{leaf["PrivateKeyPEM"]}\n", cancel);
    }

    private sealed record Subject(string Name, int Pid, int Port, string Protocol)
    {
        public bool IsReference { get; init; }

        public List<double> FirstSeen { get; } = [];

        public List<double> Repeated { get; } = [];

        public HashSet<string> Negotiated { get; } = [];
    }
}
