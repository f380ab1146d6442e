using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Everyday;

/// <summary>Starts callers that each balance over a set of apps, and returns their addresses.</summary>
/// <param name="programs">Stops what this starts.</param>
internal sealed class Balancers(PartRun run, DisposableList programs)
{
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(15);

    /// <summary>Sidecars with the default policy. Each app gets a sidecar too.</summary>
    public async Task<Uri[]> StartMeshAsync(int[] appPorts, int callers, CancellationToken cancel)
    {
        foreach (var (i, port) in appPorts.Index())
        {
            await run.Server.RegisterAsync($"api-{i}", "api", port, [], cancel);
            await StartSidecarAsync($"api-{i}", cancel);
        }

        var addresses = new Uri[callers];
        for (var i = 0; i < callers; i++)
        {
            var port = FreePorts.Next();
            await run.Server.RegisterAsync($"web-{i}", "web", FreePorts.Next(), [("api", port)], cancel);
            addresses[i] = await WaitForAsync(await StartSidecarAsync($"web-{i}", cancel), port, cancel);
        }

        return addresses;
    }

    /// <summary>HAProxy with <c>leastconn</c>, which calls the apps directly. Each caller is a proxy section with its own counts.</summary>
    public async Task<Uri[]> StartHaProxyAsync(int[] appPorts, int callers, CancellationToken cancel)
    {
        int[] ports = [.. Enumerable.Range(0, callers).Select(_ => FreePorts.Next())];
        var servers = string.Concat(appPorts.Select(port => $"  server app-{port} 127.0.0.1:{port}\n"));
        var sections = string.Concat(ports.Select(port => $"listen caller-{port}\n  bind 127.0.0.1:{port}\n{servers}"));
        var file = Path.Combine(run.Folder, "leastconn.cfg");
        await File.WriteAllTextAsync(file, $"""
            global
              nbthread 1
              maxconn 1000
              no strict-limits
            defaults
              mode http
              balance leastconn
              http-reuse always
              timeout connect 5s
              timeout client 60s
              timeout server 60s
            {sections}
            """, cancel);
        var process = programs.Add(ProgramProcess.StartMeasured("haproxy", "haproxy", ["-db", "-q", "-f", file]));
        return await Task.WhenAll(ports.Select(port => WaitForAsync(process, port, cancel)));
    }

    /// <returns>The address of the port, once it answers.</returns>
    public async Task<Uri> WaitForAsync(ProgramProcess process, int port, CancellationToken cancel)
    {
        var address = new Uri($"http://127.0.0.1:{port}/");
        await Http.WaitForAsync(process, address, Deadline, run.Time, cancel);
        return address;
    }

    private async Task<ProgramProcess> StartSidecarAsync(string id, CancellationToken cancel)
    {
        string[] role = ["--sidecar-for", id];
        var sidecar = await KonsulSidecar.StartAsync(run.Options.KonsulBin, run.Folder, id, run.Server, role, run.Time, cancel);
        return programs.Add(sidecar.Process);
    }
}
