using System.Collections.Concurrent;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.EndToEnd.Tests.Replacements;

/// <summary>Serves the calls of all apps, slowly enough that some are in flight at any time, and counts how often each arrives.</summary>
internal sealed class CountingApp
{
    public const string CallHeader = "x-call";
    public const string Grpc = "application/grpc";

    private static readonly TimeSpan Latency = TimeSpan.FromMilliseconds(150);

    private readonly ConcurrentDictionary<string, int> _arrivals = new();

    /// <summary>An empty gRPC message.</summary>
    public static byte[] Message { get; } = new byte[5];

    /// <summary>How often the call has arrived. It is then forgotten.</summary>
    public int TakeArrivals(string call) => _arrivals.TryRemove(call, out var count) ? count : 0;

    public async Task HandleAsync(HttpContext http)
    {
        _arrivals.AddOrUpdate(http.Request.Headers[CallHeader].ToString(), 1, (_, count) => count + 1);
        await http.Request.Body.CopyToAsync(Stream.Null, http.RequestAborted);
        await Task.Delay(Latency, http.RequestAborted);
        if (http.Request.ContentType == Grpc)
        {
            http.Response.ContentType = Grpc;
            http.Response.AppendTrailer("grpc-status", "0");
            await http.Response.Body.WriteAsync(Message, http.RequestAborted);
        }
    }
}
