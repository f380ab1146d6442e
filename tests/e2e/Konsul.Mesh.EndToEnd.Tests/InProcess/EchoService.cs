using System.Text;
using Grpc.AspNetCore.Server.Model;
using Grpc.Core;
using Konsul.Mesh.AspNetCore;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;

namespace Konsul.Mesh.EndToEnd.Tests.InProcess;

/// <summary>A gRPC service that puts its caller's name before each message, and a client of it.</summary>
public sealed class EchoService : IServiceMethodProvider<EchoService>
{
    private static readonly Marshaller<string> Text = Marshallers.Create(Encoding.UTF8.GetBytes, Encoding.UTF8.GetString);
    private static readonly Method<string, string> Unary = new(MethodType.Unary, "test.Echo", "Unary", Text, Text);
    private static readonly Method<string, string> Duplex = new(MethodType.DuplexStreaming, "test.Echo", "Duplex", Text, Text);

    public static void AddTo(WebApplicationBuilder builder) =>
        builder.Services.AddGrpc().Services.AddSingleton<IServiceMethodProvider<EchoService>, EchoService>();

    public void OnServiceMethodDiscovery(ServiceMethodProviderContext<EchoService> context)
    {
        context.AddUnaryMethod(Unary, [], (_, text, call) =>
            text == "fail" ? throw new RpcException(new Status(StatusCode.NotFound, "no such item")) : Task.FromResult(Reply(call, text)));
        context.AddDuplexStreamingMethod(Duplex, [], async (_, input, output, call) =>
        {
            await foreach (var text in input.ReadAllAsync())
            {
                await output.WriteAsync(Reply(call, text));
            }
        });
    }

    private static string Reply(ServerCallContext call, string text) => $"{call.GetHttpContext().GetMeshCaller()?.Identity?.Name}: {text}";

    public sealed class Client(CallInvoker invoker)
    {
        public Task<string> CallAsync(string text, CallOptions options = default) =>
            invoker.AsyncUnaryCall(Unary, null, options, text).ResponseAsync;

        public AsyncDuplexStreamingCall<string, string> Stream() => invoker.AsyncDuplexStreamingCall(Duplex, null, default);
    }
}
