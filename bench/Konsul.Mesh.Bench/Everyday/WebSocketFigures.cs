using System.Net.WebSockets;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Everyday;

/// <summary>
/// How many idle WebSockets a pair of sidecars holds at its memory limit, against the same traffic to a service that is declared as tcp.
/// They are opened one after another until one gets no answer. One counts if it echoes a message when it is opened, and another at the end.
/// </summary>
internal static class WebSocketFigures
{
    private const int MaxCount = 1600;
    private const string MaxRatio = "<= 1.1";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(12);

    private static readonly byte[] Message = """{"type":6}"""u8.ToArray();

    /// <summary>What a browser sends to a Blazor Server app with a signed-in user.</summary>
    private static readonly (string Name, string Value)[] BrowserHeaders =
    [
        ("User-Agent", "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/131.0.0.0 Safari/537.36"),
        ("Origin", "https://shop.example.com"),
        ("Accept-Encoding", "gzip, deflate, br, zstd"),
        ("Accept-Language", "en-US,en;q=0.9"),
        ("Cache-Control", "no-cache"),
        ("Cookie", $"session={new string('x', 400)}"),
    ];

    public static async Task<IReadOnlyList<FigureRow>> RunAsync(PartRun run, CancellationToken cancel)
    {
        await using var app = await GrpcApp.StartAsync(run.Time, cancel);
        var asTcp = await CountAsync(run, app, "relayed", protocol: "tcp", fetchesPage: true, cancel);
        var afterPage = await CountAsync(run, app, "pages", protocol: "http", fetchesPage: true, cancel);
        var alone = await CountAsync(run, app, "hub", protocol: "http", fetchesPage: false, cancel);
        return
        [
            Count("tcp service", asTcp),
            Count("http service", afterPage),
            Count("http service that gets no other request", alone),
            Ratio("http service", afterPage),
            Ratio("http service that gets no other request", alone),
        ];

        static FigureRow Count(string service, int count) =>
            new($"WebSockets held, counting up to {MaxCount}: {service}", "connections", Spread.Of([count]), null);

        FigureRow Ratio(string service, int count) =>
            new($"WebSockets held: tcp service / {service}", "x", Spread.Of([asTcp / (double)count]), MaxRatio);
    }

    /// <param name="fetchesPage">Whether an ordinary request comes first, which opens a link between the sidecars.</param>
    private static async Task<int> CountAsync(
        PartRun run, GrpcApp app, string service, string protocol, bool fetchesPage, CancellationToken cancel)
    {
        var port = FreePorts.Next();
        await using var destination = await StartSidecarAsync(service, app.Http1Port, "--protocol", protocol);
        await using var source = await StartSidecarAsync($"{service}-caller", FreePorts.Next(), "--upstream", $"{service}:{port}");
        var address = new Uri($"ws://127.0.0.1:{port}{GrpcApp.WebSocketPath}?id=Zp3mQ0c5T1uVxWb7yK9aLg");
        await Poll.UntilAsync("the first WebSocket", ProbeAsync, TimeSpan.FromSeconds(30), run.Time, cancel);
        if (fetchesPage)
        {
            await Http.WaitForAsync(source, new Uri($"http://127.0.0.1:{port}{Body.Small.Path}"), Patience, run.Time, cancel);
        }

        List<ClientWebSocket> open = [];
        try
        {
            while (open.Count < MaxCount && await TryOpenAsync(address, cancel) is { } socket)
            {
                open.Add(socket);
            }

            await run.Output.WriteLineAsync($"{service}: {open.Count} opened; source {MebibytesOf(source)} MiB, "
                + $"destination {MebibytesOf(destination)} MiB", cancel);
            return await CountEchoesAsync(open, cancel);
        }
        finally
        {
            open.ForEach(socket => socket.Dispose());
        }

        async Task<ProgramProcess> StartSidecarAsync(string name, int appPort, params string[] more)
        {
            string[] arguments = ["--service", name, "--service-port", $"{appPort}", "--inbound-addr", "127.0.0.1:0", .. more];
            var sidecar = await KonsulSidecar.StartAsync(run.Options.KonsulBin, run.Folder, name, run.Server, arguments, run.Time, cancel);
            return sidecar.Process;
        }

        async Task<string?> ProbeAsync(CancellationToken token)
        {
            using var socket = await TryOpenAsync(address, token);
            return socket is null ? "it got no echo" : null;
        }

        static long MebibytesOf(ProgramProcess proxy) => ProcStat.PrivateBytes(proxy.Id) / (1024 * 1024);
    }

    /// <returns>Null if the handshake or the first echo fails or takes too long.</returns>
    private static async Task<ClientWebSocket?> TryOpenAsync(Uri address, CancellationToken cancel)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(Patience);
        var socket = new ClientWebSocket { Options = { Proxy = null } };
        foreach (var (name, value) in BrowserHeaders)
        {
            socket.Options.SetRequestHeader(name, value);
        }

        await socket.ConnectAsync(address, limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (await EchoesAsync(socket, limit.Token))
        {
            return socket;
        }

        socket.Dispose();
        cancel.ThrowIfCancellationRequested();
        return null;
    }

    private static async Task<int> CountEchoesAsync(List<ClientWebSocket> sockets, CancellationToken cancel)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(Patience);
        var echoes = await Task.WhenAll(sockets.Select(socket => EchoesAsync(socket, limit.Token)));
        cancel.ThrowIfCancellationRequested();
        return echoes.Count(hasEchoed => hasEchoed);
    }

    private static async Task<bool> EchoesAsync(ClientWebSocket socket, CancellationToken limit)
    {
        if (socket.State != WebSocketState.Open)
        {
            return false;
        }

        try
        {
            var echo = new byte[Message.Length];
            await socket.SendAsync(Message.AsMemory(), WebSocketMessageType.Text, endOfMessage: true, limit);
            var received = await socket.ReceiveAsync(echo.AsMemory(), limit);
            return echo.AsSpan(0, received.Count).SequenceEqual(Message);
        }
        catch (Exception e) when (e is WebSocketException or OperationCanceledException)
        {
            return false;
        }
    }
}
