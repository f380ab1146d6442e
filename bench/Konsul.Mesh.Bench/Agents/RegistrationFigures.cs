using System.Text;
using Konsul.Mesh.Bench.Control;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Report;

namespace Konsul.Mesh.Bench.Agents;

/// <summary>The time that a registration takes at the leader, and at agents of the leader with each <c>--acknowledge</c>.</summary>
internal sealed class RegistrationFigures(PartRun run, Uri leader, string token, CancellationToken cancel)
{
    private const int Services = 50;
    private const int Warmup = 100;
    private const int PerRound = 1000;

    private int _port = 10_000;

    public static async Task<IReadOnlyList<FigureRow>> RunAsync(PartRun run, CancellationToken cancel)
    {
        await using var cluster = await AgentCluster.StartAsync(run, cancel);
        var leader = await cluster.Servers.LeaderAsync(cancel);
        var agentToken = await cluster.TokenAsync("""node_prefix "" { policy = "write" }""");
        var appToken = await cluster.TokenAsync("""service_prefix "svc-" { policy = "write" }""");
        List<Uri> targets = [cluster.Servers.Api(leader)];
        foreach (var level in new[] { "catalog", "disk", "agent" })
        {
            string[] options = [$"--token={agentToken}", $"--acknowledge={level}"];
            targets.Add((await cluster.StartAgentAsync(level, run.Options.KonsulBin, leader, options)).Api);
        }

        var figures = new RegistrationFigures(run, cluster.Servers.Api(leader), appToken, cancel);
        var rounds = targets.ConvertAll(_ => new List<Latencies>());
        for (var round = 0; round < run.Options.Rounds; round++)
        {
            foreach (var (target, results) in targets.Zip(rounds))
            {
                results.Add(figures.Measure(target));
            }
        }

        var (direct, catalog, disk, agent) = (rounds[0], rounds[1], rounds[2], rounds[3]);
        return
        [
            Row("Registration at the leader, p50", null, At(direct, 50)),
            Row("Registration at the leader, p99", null, At(direct, 99)),
            Row("Registration at an agent, added to the p50", "under 2", At(catalog, 50).Zip(At(direct, 50), (a, b) => a - b)),
            Row("Registration at an agent, added to the p99", "under 2", At(catalog, 99).Zip(At(direct, 99), (a, b) => a - b)),
            Row("Registration with --acknowledge disk, p50", null, At(disk, 50)),
            Row("Registration with --acknowledge disk, p99", null, At(disk, 99)),
            Row("Registration with --acknowledge agent, p50", null, At(agent, 50)),
            Row("Registration with --acknowledge agent, p99", "under 1", At(agent, 99)),
        ];
    }

    private static IEnumerable<double> At(List<Latencies> rounds, int percentile) => rounds.Select(round => round.Percentile(percentile));

    private static FigureRow Row(string name, string? goal, IEnumerable<double> values) => new(name, "ms", Spread.Of(values), goal);

    /// <summary>Each registration follows when the leader has the last, so that an early acknowledgment builds up no backlog.</summary>
    private Latencies Measure(Uri api)
    {
        using var connection = RawConnection.Open(api);
        using var watch = RawConnection.Open(leader);
        var latencies = new Latencies();
        for (var i = 0; i < Warmup + PerRound; i++)
        {
            var request = NextRequest(i % Services);
            cancel.ThrowIfCancellationRequested();
            var started = run.Time.GetTimestamp();
            connection.Send(request);
            connection.Read();
            if (i >= Warmup)
            {
                latencies.Add(run.Time.GetElapsedTime(started));
            }

            watch.Send($"/v1/catalog/service/svc-{i % Services}?stale&index={watch.Index}&wait=5s&token={token}");
            watch.Read();
        }

        return latencies;
    }

    /// <summary>Each registration changes a port, because an identical one is not written.</summary>
    private byte[] NextRequest(int service)
    {
        _port = 10_000 + ((_port + 1) % 50_000);
        var body = $$"""{"Name": "svc-{{service}}", "Port": {{_port}}, "Check": {"TTL": "1h"} }""";
        return Encoding.ASCII.GetBytes(
            $"PUT /v1/agent/service/register HTTP/1.1\r\nHost: localhost\r\nX-Consul-Token: {token}\r\n"
            + $"Content-Length: {body.Length}\r\n\r\n{body}");
    }
}
