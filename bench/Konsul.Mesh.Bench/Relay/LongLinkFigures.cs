using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Bench.Load;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Relay;

/// <summary>One transfer at 40 ms under a memory limit, against sidecars without one: those of <c>BEFORE</c>, or the same build.</summary>
internal static class LongLinkFigures
{
    public static async Task<IReadOnlyList<FigureRow>> RunAsync(PartRun run, CancellationToken cancel)
    {
        var (options, appPort) = (run.Options, FreePorts.Next());
        var unlimited = options.Before.Length > 0 ? options.Before : options.KonsulBin;
        await using var app = await TransferApp.StartAsync(appPort, cancel);
        using var source = new MemoryCgroup(options.KonsulBin, run.Folder, options.MemoryMebibytes);
        using var destination = new MemoryCgroup(options.KonsulBin, run.Folder, options.MemoryMebibytes);
        List<ProgramProcess> started = [];
        List<TcpListener> relays = [];
        try
        {
            using var limited = await StartPairAsync("limited", source.Bin, destination.Bin);
            using var baseline = await StartPairAsync("baseline", unlimited, unlimited);
            return [.. await CompareAsync(limited, baseline, isUpload: false), .. await CompareAsync(limited, baseline, isUpload: true)];
        }
        finally
        {
            relays.ForEach(r => r.Dispose());
            await Task.WhenAll(started.Select(s => s.DisposeAsync().AsTask()));
        }

        async Task<FigureRow[]> CompareAsync(HttpClient limited, HttpClient baseline, bool isUpload)
        {
            List<(double Limited, double Baseline)> rounds = [];
            for (var round = 0; round <= options.Rounds; round++)
            {
                rounds.Add((
                    await TransferApp.TransferAsync(limited, isUpload, run.Time, cancel),
                    await TransferApp.TransferAsync(baseline, isUpload, run.Time, cancel)));
            }

            var title = $"32 MiB {(isUpload ? "upload" : "download")} at 40 ms, limit of {options.MemoryMebibytes} MiB";
            return
            [
                new(title, "MB/s", Spread.Of(rounds.Skip(1).Select(r => r.Limited)), null),
                new($"{title}, ratio to baseline", "times", Spread.Of(rounds.Skip(1).Select(r => r.Limited / r.Baseline)), "≥ 0.9"),
            ];
        }

        async Task<HttpClient> StartPairAsync(string name, string sourceBin, string destinationBin)
        {
            var (inbound, outbound) = (FreePorts.Next(), FreePorts.Next());
            relays.Add(new TcpListener(IPAddress.Parse("127.0.0.2"), inbound));
            relays[^1].Start();
            _ = new DelayRelay(WanGoals.RoundTrip, run.Time).RunAsync(relays[^1], inbound, cancel);
            await StartAsync(destinationBin, name, appPort, inbound, "--service-address", "127.0.0.2");
            await StartAsync(sourceBin, $"{name}-caller", FreePorts.Next(), 0, "--upstream", $"{name}:{outbound}");
            await Http.WaitForAsync(started[^1], new Uri($"http://127.0.0.1:{outbound}/"), TimeSpan.FromSeconds(30), run.Time, cancel);
            return TransferApp.CreateClient(outbound);
        }

        async Task StartAsync(string bin, string name, int port, int inbound, params string[] more) => started.Add(
            (await KonsulSidecar.StartAsync(
                bin, run.Folder, name, run.Server,
                ["--service", name, "--service-port", $"{port}", "--protocol", "http", "--inbound-addr", $"127.0.0.1:{inbound}", .. more],
                run.Time, cancel)).Process);
    }
}
