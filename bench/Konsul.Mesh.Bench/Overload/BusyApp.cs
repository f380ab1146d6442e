using System.Globalization;
using System.Net;
using Konsul.Mesh.TestKit.Processes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Bench.Overload;

/// <summary>An app that serves 40 calls a second, and finishes a call even if its client has left. It uses no CPU.</summary>
/// <param name="Limit">The concurrency limit that its operator would set.</param>
/// <param name="Command">The program and its arguments, which the port follows.</param>
internal sealed record BusyApp(string Name, int Limit, string[] Command)
{
    public const int Capacity = 40;
    public const string DotnetCommand = "blocking-app";

    /// <summary>One thread. A limit of two keeps it busy while a response travels.</summary>
    private const string NodeSource = """
        const never = new Int32Array(new SharedArrayBuffer(4));
        require("node:http").createServer((request, response) => {
          Atomics.wait(never, 0, 0, 24.5);
          response.end("ok");
        }).listen(Number(process.argv[1]), "127.0.0.1");
        """;

    /// <summary>Four workers accept from one socket, as those of Gunicorn do.</summary>
    private const string PythonSource = """
        import http.server, sys, threading, time
        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                time.sleep(0.099)
                self.send_response_only(200)
                self.send_header("Content-Length", 0)
                self.end_headers()
        class Server(http.server.HTTPServer):
            request_queue_size = 2048
            def handle_error(self, request, address): pass
        server = Server(("127.0.0.1", int(sys.argv[1])), Handler)
        for _ in range(4):
            threading.Thread(target=server.serve_forever).start()
        """;

    public static IReadOnlyList<BusyApp> All { get; } =
    [
        new("dotnet", 4, [Environment.ProcessPath!, typeof(BusyApp).Assembly.Location, DotnetCommand]),
        new("node", 2, ["node", "-e", NodeSource]),
        new("python", 4, ["python3", "-c", PythonSource]),
    ];

    /// <summary>An ASP.NET Core app whose handler blocks its thread on a pool of four database connections.</summary>
    public static async Task RunDotnetAsync(string port)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore()
            .ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, int.Parse(port, CultureInfo.InvariantCulture)));
        await using var app = builder.Build();
        using var connections = new SemaphoreSlim(4);
        using var never = new ManualResetEvent(false);

        // As on a machine with eight cores.
        ThreadPool.SetMinThreads(8, 8);
        app.Run(context =>
        {
            connections.Wait(CancellationToken.None);
            never.WaitOne(99);
            connections.Release();
            return context.Response.WriteAsync("ok");
        });
        await app.RunAsync();
    }

    public ProgramProcess Start(int port) => ProgramProcess.StartMeasured($"{Name} app", Command[0], [.. Command[1..], $"{port}"]);
}
