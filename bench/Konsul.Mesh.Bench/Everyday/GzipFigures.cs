using System.IO.Compression;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Everyday;

/// <summary>A gateway's CPU for compressing a 4 KB page, against that of an nginx in front of the same app.</summary>
internal static class GzipFigures
{
    private const int Rounds = 11;
    private const int MaxLevel = 9;
    private const string Rule = """{"Splits": [{"Service": "plain", "Weight": 100}], "Edge": {"Compress": true}}""";

    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(15);

    public static async Task<IReadOnlyList<FigureRow>> RunAsync(PartRun run, CancellationToken cancel)
    {
        await using var pages = await PageGateway.StartAsync(run, [Rule], ["plain"], cancel);
        var (gateway, ours) = (pages.Gateway.Process, pages.Address(PageGateway.PageName));
        var nginxPort = FreePorts.Next();
        await using var nginx = StartNginx(run.Folder, nginxPort, pages.AppPort);
        await Http.WaitForAsync(gateway, ours, StartTimeout, run.Time, cancel);
        await Http.WaitForAsync(nginx, AtLevel(1), StartTimeout, run.Time, cancel);

        // The levels of different zlibs do not match, so nginx gets its cheapest one whose output is no larger.
        var size = await CompressedSizeAsync(ours, cancel);
        var level = 1;
        while (level < MaxLevel && await CompressedSizeAsync(AtLevel(level), cancel) > size)
        {
            level++;
        }

        // The first round warms up, and the two take turns at going first.
        (ProgramProcess Proxy, Uri Address, List<double> Costs)[] sides = [(gateway, ours, []), (nginx, AtLevel(level), [])];
        for (var round = 0; round <= Rounds; round++)
        {
            foreach (var (proxy, address, costs) in round % 2 == 0 ? sides : Enumerable.Reverse(sides))
            {
                var cost = await PageGateway.MeasureCpuAsync(proxy, address, cancel);
                if (round > 0)
                {
                    costs.Add(cost);
                }
            }
        }

        var ratios = sides[0].Costs.Zip(sides[1].Costs, (ofGateway, ofNginx) => ofGateway / ofNginx);
        return
        [
            new("gzip of a 4 KB page: gateway's output", "B", Spread.Of([size]), null),
            new($"gzip of a 4 KB page: nginx's output at level {level}", "B",
                Spread.Of([await CompressedSizeAsync(AtLevel(level), cancel)]), null),
            new("gzip of a 4 KB page: gateway's CPU per request", "µs", Spread.Of(sides[0].Costs), null),
            new("gzip of a 4 KB page: nginx's CPU per request", "µs", Spread.Of(sides[1].Costs), null),
            new("gzip of a 4 KB page: gateway's CPU against nginx's", "x", Spread.Of(ratios), "<= 1.5"),
        ];

        Uri AtLevel(int nginxLevel) => new($"http://127.0.0.1:{nginxPort}/{nginxLevel}/{PageGateway.PageName}");
    }

    private static ProgramProcess StartNginx(string folder, int port, int appPort)
    {
        var locations = Enumerable.Range(1, MaxLevel)
            .Select(level => $"location /{level}/ {{ gzip_comp_level {level}; proxy_pass http://app; }}");
        return NginxPair.Start("gzip", folder, $$"""
                upstream app { server 127.0.0.1:{{appPort}}; keepalive 256; keepalive_requests 1000000000; keepalive_timeout 1h; }
                server {
                    listen 127.0.0.1:{{port}} backlog=1024;
                    gzip on;
                    gzip_vary on;
                    gzip_types application/json;
                    proxy_http_version 1.1;
                    proxy_set_header Connection "";
                    {{string.Join(' ', locations)}}
                }
            """);
    }

    /// <exception cref="BenchException">The response is not the page in gzip.</exception>
    private static async Task<int> CompressedSizeAsync(Uri address, CancellationToken cancel)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, address) { Headers = { { "Accept-Encoding", PageGateway.Encodings } } };
        using var response = await Http.Client.SendAsync(request, cancel);
        var bytes = await response.Content.ReadAsByteArrayAsync(cancel);
        using var reader = new StreamReader(new GZipStream(new MemoryStream(bytes), CompressionMode.Decompress));
        var isPage = response.Content.Headers.ContentEncoding.Contains("gzip") && await reader.ReadToEndAsync(cancel) == PageGateway.Page;
        return isPage ? bytes.Length : throw new BenchException($"{address} did not return the page in gzip");
    }
}
