using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Bench.Load;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Relay;

/// <summary>One HTTP transfer over kmux at a round-trip time of 40 ms, against tcp mode with a dedicated TLS connection.</summary>
internal static class WanGoals
{
    public static readonly TimeSpan RoundTrip = TimeSpan.FromMilliseconds(40);

    /// <summary>Longer than a sidecar keeps an idle stream, so that each round starts with initial windows.</summary>
    private static readonly TimeSpan StreamExpiry = TimeSpan.FromSeconds(5.5);
    private static readonly (string Name, bool IsUpload)[] Transfers =
        [("first download", false), ("second download", false), ("first upload", true), ("second upload", true)];

    public static async Task<IReadOnlyList<GoalRow>> RunAsync(PartRun run, bool hasPacketDelay, CancellationToken cancel)
    {
        var appPort = FreePorts.Next();
        await using var app = await TransferApp.StartAsync(appPort, cancel);
        Stack<IAsyncDisposable> started = [];
        List<TcpListener> relays = [];
        try
        {
            var httpPort = await StartPairAsync("http", "--protocol", "http");
            var dedicatedPort = await StartPairAsync("dedicated", "--protocol", "tcp", "--kmux", "false");

            // Only the first large connections to an endpoint use kmux in tcp mode, so there is one sample.
            var muxed = await RoundAsync(await StartPairAsync("muxed", "--protocol", "tcp"));
            await RoundAsync(httpPort);
            List<(double[] Http, double[] Dedicated)> rounds = [];
            for (var round = 0; round < run.Options.Rounds; round++)
            {
                var expiry = Task.Delay(StreamExpiry, run.Time, cancel);
                var dedicated = await RoundAsync(dedicatedPort);
                await expiry;
                rounds.Add((await RoundAsync(httpPort), dedicated));
            }

            var title = $"32 MiB at 40 ms ({(hasPacketDelay ? "delayed packets" : "user-space relay")})";
            return [.. Transfers.SelectMany((transfer, i) => new GoalRow[]
            {
                new($"{title}, {transfer.Name}, ratio to tcp mode", Spread.Of(rounds.Select(r => r.Http[i] / r.Dedicated[i])), 0.9, true),
                new($"{title}, {transfer.Name}, http", Spread.Of(rounds.Select(r => r.Http[i])), null, Unit: "MB/s"),
                new($"{title}, {transfer.Name}, tcp", Spread.Of(rounds.Select(r => r.Dedicated[i])), null, Unit: "MB/s"),
                new($"{title}, {transfer.Name}, tcp on a new kmux link", Spread.Of([muxed[i]]), null, Unit: "MB/s"),
            })];
        }
        finally
        {
            relays.ForEach(r => r.Dispose());
            await Task.WhenAll(started.Select(s => s.DisposeAsync().AsTask()));
        }

        // All transfers of a round share one new client connection.
        async Task<double[]> RoundAsync(int port)
        {
            using var client = TransferApp.CreateClient(port);
            var rates = new double[Transfers.Length];
            for (var i = 0; i < rates.Length; i++)
            {
                rates[i] = await TransferApp.TransferAsync(client, Transfers[i].IsUpload, run.Time, cancel);
            }

            return rates;
        }

        async Task<int> StartPairAsync(string name, params string[] mode)
        {
            var (inbound, outbound) = (FreePorts.Next(), FreePorts.Next());
            var (local, remote) = hasPacketDelay ? (PacketDelay.Local, PacketDelay.Remote) : ("127.0.0.1", "127.0.0.2");
            if (!hasPacketDelay)
            {
                relays.Add(new TcpListener(IPAddress.Parse(remote), inbound));
                relays[^1].Start();
                _ = new DelayRelay(RoundTrip, run.Time).RunAsync(relays[^1], inbound, cancel);
            }

            await StartAsync(name, appPort, ["--inbound-addr", $"{local}:{inbound}", "--service-address", remote, .. mode]);
            var caller = await StartAsync(
                $"{name}-caller", FreePorts.Next(), ["--inbound-addr", "127.0.0.1:0", "--upstream", $"{name}:{outbound}", .. mode]);
            await Http.WaitForAsync(caller, new Uri($"http://127.0.0.1:{outbound}/"), TimeSpan.FromSeconds(30), run.Time, cancel);
            return outbound;
        }

        async Task<ProgramProcess> StartAsync(string name, int port, string[] arguments)
        {
            var sidecar = await KonsulSidecar.StartAsync(
                run.Options.KonsulBin, run.Folder, name, run.Server, ["--service", name, "--service-port", $"{port}", .. arguments],
                run.Time, cancel);
            started.Push(sidecar.Process);
            return sidecar.Process;
        }
    }
}
