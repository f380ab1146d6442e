using Grpc.AspNetCore.Server.Model;
using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace Konsul.Mesh.Bench.App;

/// <summary>A minimal API and a gRPC service that do no work of their own, which is the worst case for a ratio.</summary>
internal sealed class EchoServer : IServiceMethodProvider<EchoServer>
{
    public const string Path = "/items/42";
    public const string CollectPath = "/collect";

    public static readonly byte[] Payload = [.. Enumerable.Repeat((byte)'x', 1024)];

    private static readonly Marshaller<byte[]> Bytes = Marshallers.Create(bytes => bytes, bytes => bytes);

    public static Method<byte[], byte[]> Echo { get; } = new(MethodType.Unary, "bench.Echo", "Unary", Bytes, Bytes);

    public static Method<byte[], byte[]> Collect { get; } = new(MethodType.Unary, "bench.Echo", "Collect", Bytes, Bytes);

    public static async Task RunAsync(WebApplicationBuilder builder)
    {
        builder.Services.AddGrpc();
        builder.Services.AddSingleton<IServiceMethodProvider<EchoServer>, EchoServer>();
        await using var app = builder.Build();
        app.MapGet("/items/{id}", () => Results.Bytes(Payload, "application/json"));
        app.MapGet(CollectPath, CollectGarbage);
        app.MapGrpcService<EchoServer>();
        await app.RunAsync();
    }

    /// <summary>Leaves the memory that the process needs, without the garbage that the collector had room for.</summary>
    public static void CollectGarbage() => GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);

    public void OnServiceMethodDiscovery(ServiceMethodProviderContext<EchoServer> context)
    {
        context.AddUnaryMethod(Echo, [], static (_, request, _) => Task.FromResult(request));
        context.AddUnaryMethod(Collect, [], static (_, request, _) =>
        {
            CollectGarbage();
            return Task.FromResult(request);
        });
    }
}
