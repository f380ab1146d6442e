using System.Buffers;
using System.Globalization;
using System.Net;
using System.Net.WebSockets;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Konsul.Mesh.Bench.Pairs;

/// <summary>The app behind the gRPC pairs: a Kestrel process that echoes messages and ends each call with a status trailer.</summary>
/// <param name="Http1Port">Here it echoes WebSocket messages.</param>
internal sealed record GrpcApp(ProgramProcess Process, int Port, int Http1Port) : IAsyncDisposable
{
    public const string Command = "grpc-app";
    public const string UnaryPath = "/bench.Echo/Unary";
    public const string StreamPath = "/bench.Echo/Stream";
    public const string WebSocketPath = "/echo";

    /// <summary>The process neither recompiles nor spins, so that its CPU use is low and the same in every round.</summary>
    public static async Task<GrpcApp> StartAsync(TimeProvider time, CancellationToken cancel)
    {
        var (port, readyPort) = (FreePorts.Next(), FreePorts.Next());
        var process = ProgramProcess.StartMeasured(
            Command, Environment.ProcessPath!, [typeof(GrpcApp).Assembly.Location, Command, $"{port}", $"{readyPort}"],
            ("DOTNET_TieredCompilation", "0"), ("DOTNET_PROCESSOR_COUNT", "1"), ("DOTNET_ThreadPool_UnfairSemaphoreSpinLimit", "0"));
        try
        {
            var ready = new Uri($"http://127.0.0.1:{readyPort}{Body.Small.Path}");
            await Http.WaitForAsync(process, ready, TimeSpan.FromSeconds(30), time, cancel);
            return new GrpcApp(process, port, readyPort);
        }
        catch
        {
            await process.DisposeAsync();
            throw;
        }
    }

    /// <param name="ports">For HTTP/2, and for HTTP/1.1.</param>
    public static async Task RunAsync(string[] ports)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.Limits.MinRequestBodyDataRate = null;
            kestrel.Limits.MaxRequestBodySize = null;
            kestrel.Listen(IPAddress.Loopback, int.Parse(ports[0], CultureInfo.InvariantCulture), l => l.Protocols = HttpProtocols.Http2);
            kestrel.Listen(IPAddress.Loopback, int.Parse(ports[1], CultureInfo.InvariantCulture));
        });
        await using var app = builder.Build();
        app.UseWebSockets();
        app.Run(context => context.Request.Path.Value switch
        {
            UnaryPath => EchoAsync(context, isStream: false),
            StreamPath => EchoAsync(context, isStream: true),
            WebSocketPath => EchoWebSocketAsync(context),
            var path => context.Response.Body.WriteAsync((path == Body.Large.Path ? Body.Large : Body.Small).Bytes).AsTask(),
        });
        await app.RunAsync();
    }

    public ValueTask DisposeAsync() => Process.DisposeAsync();

    private static async Task EchoWebSocketAsync(HttpContext context)
    {
        using var socket = await context.WebSockets.AcceptWebSocketAsync();
        var buffer = new byte[1024].AsMemory();
        while (await socket.ReceiveAsync(buffer, default) is { MessageType: not WebSocketMessageType.Close } received)
        {
            await socket.SendAsync(buffer[..received.Count], received.MessageType, received.EndOfMessage, default);
        }

        await socket.CloseOutputAsync(WebSocketCloseStatus.NormalClosure, null, default);
    }

    private static async Task EchoAsync(HttpContext context, bool isStream)
    {
        var (input, output) = (context.Request.BodyReader, context.Response.BodyWriter);
        context.Response.ContentType = "application/grpc";
        await context.Response.StartAsync();
        for (var hasEnded = false; !hasEnded;)
        {
            var read = await input.ReadAsync();
            foreach (var segment in read.Buffer)
            {
                output.Write(segment.Span);
            }

            input.AdvanceTo(read.Buffer.End);
            hasEnded = read.IsCompleted;
            if (isStream)
            {
                await output.FlushAsync();
            }
        }

        context.Response.AppendTrailer("grpc-status", "0");
    }
}
