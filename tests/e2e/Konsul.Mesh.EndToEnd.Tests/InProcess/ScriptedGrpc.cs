using System.Net;
using System.Text;
using Grpc.AspNetCore.Server.Model;
using Grpc.Core;
using Grpc.Net.Client;
using Konsul.Mesh.TestKit;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;

namespace Konsul.Mesh.EndToEnd.Tests.InProcess;

/// <summary>A gRPC server that runs a test's script for each call, and a channel to it, with or without the library.</summary>
public sealed class ScriptedGrpc : IAsyncDisposable
{
    public const string Path = "/test.Script/Run";

    public static readonly Marshaller<string> Text = Marshallers.Create(Encoding.UTF8.GetBytes, Encoding.UTF8.GetString);

    private GrpcChannel _channel = null!;

    public delegate Task Script(IAsyncStreamReader<string> input, IServerStreamWriter<string> output, ServerCallContext call);

    public InProcessFixture.AppPair Apps { get; private set; } = null!;

    public Uri Address { get; private set; } = null!;

    public HttpMessageHandler Handler { get; private set; } = null!;

    public CallInvoker Invoker => _channel.CreateCallInvoker();

    public Script OnCall { get; set; } = EchoAsync;

    /// <summary>Returns after a first call, which opens the connection.</summary>
    public static async Task<ScriptedGrpc> StartAsync(
        InProcessFixture fixture, bool isMeshed, SocketsHttpHandler? sockets = null, string scheme = "http",
        Action<WebApplication>? map = null)
    {
        var grpc = new ScriptedGrpc();
        var port = FreePorts.Next();
        grpc.Apps = await fixture.StartPairAsync(
            app =>
            {
                app.MapGrpcService<Service>();
                map?.Invoke(app);
            },
            server =>
            {
                server.Services.AddGrpc(options => options.MaxReceiveMessageSize = null);
                server.Services.AddSingleton(grpc).AddSingleton<IServiceMethodProvider<Service>, Service>();
                server.WebHost.ConfigureKestrel(k => k.Listen(IPAddress.Loopback, port, own => own.Protocols = HttpProtocols.Http2));
            });
        sockets ??= new SocketsHttpHandler();
        sockets.UseProxy = false;
        grpc.Handler = isMeshed ? grpc.Apps.WebMesh.CreateHandler(sockets) : sockets;
        grpc.Address = new Uri(isMeshed ? $"{scheme}://{grpc.Apps.ApiName}" : $"http://127.0.0.1:{port}");
        grpc._channel = GrpcChannel.ForAddress(grpc.Address, new() { HttpHandler = grpc.Handler, MaxReceiveMessageSize = null });
        await grpc.Call("first");
        return grpc;
    }

    public static Method<string, string> MethodOf(MethodType type, string name = "Run") => new(type, "test.Script", name, Text, Text);

    public static async Task EchoAsync(IAsyncStreamReader<string> input, IServerStreamWriter<string> output, ServerCallContext call)
    {
        await foreach (var text in input.ReadAllAsync())
        {
            await output.WriteAsync(text);
        }
    }

    public AsyncUnaryCall<string> Call(string text, CallOptions options = default) =>
        Invoker.AsyncUnaryCall(MethodOf(MethodType.Unary), null, options, text);

    public AsyncDuplexStreamingCall<string, string> Stream(CallOptions options = default) =>
        Invoker.AsyncDuplexStreamingCall(MethodOf(MethodType.DuplexStreaming), null, options);

    public async ValueTask DisposeAsync()
    {
        _channel.Dispose();
        Handler.Dispose();
        await Apps.DisposeAsync();
    }

    /// <summary>On the wire, each kind of call is a case of a duplex one.</summary>
    private sealed class Service(ScriptedGrpc grpc) : IServiceMethodProvider<Service>
    {
        public void OnServiceMethodDiscovery(ServiceMethodProviderContext<Service> context) => context.AddDuplexStreamingMethod(
            MethodOf(MethodType.DuplexStreaming), [], (_, input, output, call) => grpc.OnCall(input, output, call));
    }
}
