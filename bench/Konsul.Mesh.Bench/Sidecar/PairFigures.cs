using Konsul.Mesh.Bench.Certificates;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;

namespace Konsul.Mesh.Bench.Sidecar;

/// <summary>One app behind a pair of sidecars and, where it is installed, behind a pair of HAProxy.</summary>
internal sealed record PairFigures(PartRun Run, NginxApp App, string AppFolder, KonsulPair Konsul, ProxyPair? Peer)
{
    /// <summary>Name and port of each way to the app, the one without proxies first.</summary>
    public IReadOnlyList<(string Name, int Port, ProxyPair? Pair)> Ways =>
    [
        ("direct", App.Port, null),
        ("konsul", Konsul.OutboundPort, Konsul),
        .. Peer is null ? [] : new[] { (Peer.Name, Peer.OutboundPort, (ProxyPair?)Peer) },
    ];

    public static async Task<T> RunAsync<T>(
        PartRun run, Func<PairFigures, CancellationToken, Task<T>> measure, CancellationToken cancel, bool isTcp = false, string[]? arguments = null)
    {
        var certificates = await MeshCertificates.CreateAsync(Path.Combine(run.Folder, "certificates"), cancel);
        var folder = Path.Combine(run.Folder, "app");
        await using var app = await NginxApp.StartAsync(folder, run.Time, cancel);
        var setup = new PairSetup(run.Folder, certificates, app.Port, run.Time) { MaxConnections = run.Options.Connections + 100 };
        await using var konsul = await KonsulPair.StartAsync(run.Options.KonsulBin, setup.For("konsul"), run.Server, cancel, protocol: isTcp ? "tcp" : "http", arguments: arguments);
        await using var peer = run.Options.HasProgram("haproxy") ? HaProxyPair.Start(setup.For("haproxy"), isTcp ? "tcp" : "tuned") : null;
        var figures = new PairFigures(run, app, folder, konsul, peer);
        foreach (var (_, port, pair) in figures.Ways)
        {
            await Http.WaitForAsync(pair?.Outbound ?? konsul.Outbound, new Uri($"http://127.0.0.1:{port}/small"), TimeSpan.FromSeconds(15), run.Time, cancel);
        }

        return await measure(figures, cancel);
    }

    /// <summary>Each way once a round, beginning with another one each time.</summary>
    public async Task AlternateAsync(Func<string, int, ProxyPair?, Task> measure)
    {
        for (var round = 0; round < Run.Options.Rounds; round++)
        {
            for (var i = 0; i < Ways.Count; i++)
            {
                var (name, port, pair) = Ways[(round + i) % Ways.Count];
                await measure(name, port, pair);
            }
        }
    }
}
