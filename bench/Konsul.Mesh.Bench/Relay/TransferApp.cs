using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;

namespace Konsul.Mesh.Bench.Relay;

/// <summary>An app that serves a large download and reads uploads to their end, and the client side of both.</summary>
internal static class TransferApp
{
    public const int Size = 32 * 1024 * 1024;
    private static readonly byte[] Body = new byte[Size];

    public static async Task<WebApplication> StartAsync(int port, CancellationToken cancel)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls($"http://127.0.0.1:{port}").ConfigureKestrel(k => k.Limits.MaxRequestBodySize = Size);
        var app = builder.Build();
        app.Run(async context =>
        {
            await context.Request.Body.CopyToAsync(Stream.Null, context.RequestAborted);
            context.Response.ContentLength = context.Request.Path == "/large" ? Size : 0;
            foreach (var offset in Enumerable.Range(0, (int)context.Response.ContentLength / 65536))
            {
                await context.Response.Body.WriteAsync(Body.AsMemory(offset * 65536, 65536), context.RequestAborted);
            }
        });
        await app.StartAsync(cancel);
        return app;
    }

    public static HttpClient CreateClient(int port) =>
        new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri($"http://127.0.0.1:{port}") };

    /// <returns>MB/s, from sending the request to the end of the response.</returns>
    public static async Task<double> TransferAsync(HttpClient client, bool isUpload, TimeProvider time, CancellationToken cancel)
    {
        var start = time.GetTimestamp();
        using var request = new HttpRequestMessage(isUpload ? HttpMethod.Post : HttpMethod.Get, isUpload ? "/" : "/large");
        request.Content = isUpload ? new ByteArrayContent(Body) : null;
        using var response = await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancel);
        await response.EnsureSuccessStatusCode().Content.CopyToAsync(Stream.Null, cancel);
        return Size / 1e6 / time.GetElapsedTime(start).TotalSeconds;
    }
}
