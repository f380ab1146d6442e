using System.Diagnostics;
using System.Globalization;
using System.Net.WebSockets;
using Konsul.Mesh.TestKit.Neighbors;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.EndToEnd.Tests.Workloads;

/// <summary>The handler of the HTTP app and of the gRPC app that a <see cref="Workload"/> calls.</summary>
internal static class WorkloadApp
{
    /// <summary>Sends a <see cref="Stopwatch"/> timestamp of eight bytes every second.</summary>
    public const string Events = "/workloads.App/Events";

    /// <summary>The bytes that the response is to have.</summary>
    public const string SizeHeader = "x-response-bytes";
    public const string DelayHeader = "x-delay-ms";

    /// <summary>The bytes that the request had.</summary>
    public const string ReceivedHeader = "x-received-bytes";

    public static byte[] Piece { get; } = new byte[32 * 1024];

    public static async Task HandleAsync(HttpContext http)
    {
        if (http.WebSockets.IsWebSocketRequest)
        {
            await EchoAsync(http);
            return;
        }

        var (response, aborted) = (http.Response, http.RequestAborted);
        var isGrpc = http.Request.ContentType == NeighborApp.Grpc;
        var received = await CountAsync(http.Request.Body, aborted);
        await Task.Delay(Number(http, DelayHeader), aborted);

        var isEventStream = http.Request.Path == Events;
        response.ContentType = isGrpc ? NeighborApp.Grpc : isEventStream ? "text/event-stream" : "application/octet-stream";
        response.Headers[ReceivedHeader] = received.ToString(CultureInfo.InvariantCulture);
        await (isEventStream ? SendEventsAsync(response.Body, aborted) : WriteAsync(response.Body, Number(http, SizeHeader), aborted));
        if (isGrpc)
        {
            response.AppendTrailer("grpc-status", "0");
        }
    }

    /// <summary>Reads to the end. All readers share one buffer, because the tests check only lengths.</summary>
    public static async Task<long> CountAsync(Stream stream, CancellationToken cancel)
    {
        var total = 0L;
        while (await stream.ReadAsync(Piece, cancel) is > 0 and var count)
        {
            total += count;
        }

        return total;
    }

    public static async Task WriteAsync(Stream stream, int bytes, CancellationToken cancel)
    {
        for (var left = bytes; left > 0; left -= Piece.Length)
        {
            await stream.WriteAsync(Piece.AsMemory(0, Math.Min(left, Piece.Length)), cancel);
        }
    }

    private static int Number(HttpContext http, string header) =>
        int.Parse(http.Request.Headers[header].ToString(), CultureInfo.InvariantCulture);

    private static async Task SendEventsAsync(Stream body, CancellationToken cancel)
    {
        while (true)
        {
            await body.WriteAsync(BitConverter.GetBytes(Stopwatch.GetTimestamp()), cancel);
            await Task.Delay(TimeSpan.FromSeconds(1), cancel);
        }
    }

    private static async Task EchoAsync(HttpContext http)
    {
        using var socket = await http.WebSockets.AcceptWebSocketAsync();
        await using var messages = WebSocketStream.Create(socket, WebSocketMessageType.Binary);
        await messages.CopyToAsync(messages, 16 * 1024, http.RequestAborted);
    }
}
