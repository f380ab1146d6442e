using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Bench.Load;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Sidecar;

/// <summary>The impact of stalled downloads on another download on the same link, at a round-trip time of 40 ms.</summary>
internal static class StalledFigures
{
    private const int Stalled = 20;
    private const int Size = 4 * 1024 * 1024;

    /// <summary>Longer than a sidecar keeps an idle stream, whose window has grown already.</summary>
    private static readonly TimeSpan Settle = TimeSpan.FromSeconds(6);

    public static async Task<IReadOnlyList<FigureRow>> RunAsync(PartRun run, CancellationToken cancel)
    {
        var folder = Path.Combine(run.Folder, "app");
        await using var app = await NginxApp.StartAsync(folder, run.Time, cancel);
        await File.WriteAllBytesAsync(Path.Combine(folder, "file"), new byte[Size], cancel);
        await File.WriteAllBytesAsync(Path.Combine(folder, "unread"), new byte[16 * Size], cancel);

        // The server's sidecar advertises the address of the relay.
        var (inbound, outbound) = (FreePorts.Next(), FreePorts.Next());
        using var listener = new TcpListener(IPAddress.Parse("127.0.0.2"), inbound);
        listener.Start();
        var relay = new DelayRelay(TimeSpan.FromMilliseconds(40), run.Time);
        _ = relay.RunAsync(listener, inbound, cancel);
        await using var api = await StartAsync("api", app.Port, "--inbound-addr", $"127.0.0.1:{inbound}", "--service-address", "127.0.0.2");
        await using var web = await StartAsync("web", FreePorts.Next(), "--inbound-addr", "127.0.0.1:0", "--upstream", $"api:{outbound}");
        var address = new Uri($"http://127.0.0.1:{outbound}/file");
        await Http.WaitForAsync(web, address, TimeSpan.FromSeconds(30), run.Time, cancel);

        List<(double Alone, double Beside)> rounds = [];
        for (var round = 0; round < run.Options.Rounds; round++)
        {
            var alone = await FetchAsync();
            var unread = Enumerable.Range(0, Stalled).Select(_ => new TcpClient("127.0.0.1", outbound)).ToList();
            unread.ForEach(c => c.Client.Send("GET /unread HTTP/1.1\r\nHost: api\r\n\r\n"u8));
            rounds.Add((alone, await FetchAsync()));
            unread.ForEach(c => c.Dispose());
        }

        return
        [
            new FigureRow("4 MiB at 40 ms, alone", "ms", Spread.Of(rounds.Select(r => r.Alone)), null),
            new FigureRow($"4 MiB at 40 ms, beside {Stalled} unread downloads", "ms", Spread.Of(rounds.Select(r => r.Beside)), null),
            new FigureRow("ratio to baseline", "times", Spread.Of(rounds.Select(r => r.Beside / r.Alone)), null),
        ];

        async Task<ProgramProcess> StartAsync(string name, int port, params string[] arguments) => (await KonsulSidecar.StartAsync(
            run.Options.KonsulBin, run.Folder, name, run.Server,
            ["--service", name, "--service-port", $"{port}", "--protocol", "http", "--event-loops", "1", .. arguments],
            run.Time, cancel)).Process;

        async Task<double> FetchAsync()
        {
            // Until the unread downloads have filled every buffer.
            do
            {
                await Task.Delay(Settle, run.Time, cancel);
            }
            while (relay.IdleTime < Settle / 3);

            using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false });
            var start = run.Time.GetTimestamp();
            var body = await client.GetByteArrayAsync(address, cancel);
            return body.Length == Size ? run.Time.GetElapsedTime(start).TotalMilliseconds : throw new BenchException("incomplete download");
        }
    }
}
