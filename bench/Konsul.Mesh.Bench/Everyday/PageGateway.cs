using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.Bench.Load;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Everyday;

/// <summary>An ingress gateway in front of an nginx without a sidecar, which serves a small and a 4 KB JSON document.</summary>
internal sealed class PageGateway : IAsyncDisposable
{
    /// <summary>Any path that ends in it gets the 4 KB document, and any other the small one.</summary>
    public const string PageName = "page";

    /// <summary>What a browser sends.</summary>
    public const string Encodings = "gzip, deflate, br, zstd";

    private const int PageBytes = 4096;
    private const int Connections = 32;
    private const string Parent = """ "Parent": {"Service": "web", "Datacenter": "dc1"} """;

    private readonly ProgramProcess _app;
    private readonly int _port = FreePorts.Next();
    private KonsulSidecar? _gateway;

    private PageGateway(string folder)
    {
        Directory.CreateDirectory(folder);
        File.WriteAllText(Path.Combine(folder, PageName), Page);
        _app = NginxPair.Start("pages", folder, $$"""
                open_file_cache max=16 inactive=1h;
                server {
                    listen 127.0.0.1:{{AppPort}} backlog=1024;
                    default_type application/json;
                    location ~ /{{PageName}}$ { root {{folder}}; try_files /{{PageName}} =404; }
                    location / { return 200 '{"status":"ok"}'; }
                }
            """);
    }

    public static string Page { get; } = CreatePage();

    public int AppPort { get; } = FreePorts.Next();

    public KonsulSidecar Gateway => _gateway!;

    /// <param name="rules">The rules of an attached route, as JSON. They may name the services plain and shadow.</param>
    /// <param name="backends">Those of the two that the rules name.</param>
    public static async Task<PageGateway> StartAsync(PartRun run, IEnumerable<string> rules, string[] backends, CancellationToken cancel)
    {
        var pages = new PageGateway(run.Folder);
        try
        {
            var addresses = backends.Select(name => $$"""{"Service": "{{name}}", "Addresses": ["127.0.0.1:{{pages.AppPort}}"]}""");
            await PutAsync($$"""
                {"Kind": "attached-listeners", "Name": "web", {{Parent}}, "Listeners": [{"Name": "http", "Port": {{pages._port}} }]}
                """);
            await PutAsync($$"""
                {"Kind": "attached-route", "Name": "pages", {{Parent}}, "Listeners": ["http"],
                  "Rules": [{{string.Join(',', rules)}}], "Backends": [{{string.Join(',', addresses)}}]}
                """);
            string[] role = ["--service", "web", "--kind", "ingress", "--listen", "127.0.0.1"];
            pages._gateway = await KonsulSidecar.StartGatewayAsync(
                run.Options.KonsulBin, run.Folder, "web", run.Server, role, run.Time, cancel);
            return pages;
        }
        catch
        {
            await pages.DisposeAsync();
            throw;
        }

        Task PutAsync(string entry) => run.Server.PutAsync("config", JsonNode.Parse(entry), cancel);
    }

    /// <summary>Loads a proxy for a second, as browsers would.</summary>
    /// <returns>Its CPU time for each request, in microseconds.</returns>
    public static async Task<double> MeasureCpuAsync(ProgramProcess proxy, Uri address, CancellationToken cancel)
    {
        var before = ProcStat.CpuMicroseconds(proxy.Id);
        var result = await Wrk.RunAsync(address, Connections, TimeSpan.FromSeconds(1), cancel, "-H", $"Accept-Encoding: {Encodings}");
        return (ProcStat.CpuMicroseconds(proxy.Id) - before) / result.Requests;
    }

    public Uri Address(string path) => new($"http://127.0.0.1:{_port}/{path}");

    public async ValueTask DisposeAsync()
    {
        if (_gateway is not null)
        {
            await _gateway.Process.DisposeAsync();
        }

        await _app.DisposeAsync();
    }

    /// <summary>A list of orders, which compresses to about a quarter, as API responses do.</summary>
    private static string CreatePage()
    {
        string[] states = ["open", "paid", "shipped", "returned", "canceled"];
        var page = new StringBuilder("[");
        for (var i = 1L; page.Length < PageBytes - 100; i++)
        {
            var scattered = i * 2_654_435_761 % uint.MaxValue;
            var order = new JsonObject
            {
                ["id"] = $"{scattered:x8}",
                ["customer"] = $"customer-{scattered % 9973}",
                ["state"] = states[scattered % states.Length],
                ["cents"] = scattered % 99_991,
            };
            page.Append(i > 1 ? "," : "").Append(order.ToJsonString());
        }

        return page.Append(']').ToString().PadRight(PageBytes);
    }
}
