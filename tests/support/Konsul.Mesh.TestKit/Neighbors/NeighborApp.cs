using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.TestKit.Neighbors;

/// <summary>The handler of the HTTP app and of the gRPC app that bystanders and their neighbors share.</summary>
public static class NeighborApp
{
    public const string Grpc = "application/grpc";

    /// <summary>Returns each piece of the request body as it arrives.</summary>
    public const string Echo = "/neighbors.App/Echo";

    /// <summary>Sends an event every 20 ms.</summary>
    public const string Ticks = "/neighbors.App/Ticks";

    /// <summary>Sends one event. It then stays silent, and never reads the request body.</summary>
    public const string Watch = "/neighbors.App/Watch";

    /// <summary>Sends more than any buffer on the way holds.</summary>
    public const string Download = "/neighbors.App/Download";

    private const int DownloadPieces = 1024;
    private static readonly byte[] Piece = new byte[64 * 1024];
    private static readonly byte[] Event = "data: tick\n\n"u8.ToArray();

    public static async Task HandleAsync(HttpContext http)
    {
        var (response, aborted) = (http.Response, http.RequestAborted);
        var isGrpc = http.Request.ContentType == Grpc;
        var isEventStream = http.Request.Path.Value is Ticks or Watch;
        response.ContentType = isGrpc ? Grpc : isEventStream ? "text/event-stream" : "application/octet-stream";
        switch (http.Request.Path.Value)
        {
            case Echo:
                await http.Request.Body.CopyToAsync(response.Body, aborted);
                break;
            case Ticks:
                while (true)
                {
                    await response.Body.WriteAsync(Event, aborted);
                    await Task.Delay(TimeSpan.FromMilliseconds(20), aborted);
                }

            case Watch:
                await response.Body.WriteAsync(Event, aborted);
                await Task.Delay(Timeout.Infinite, aborted);
                break;
            case Download:
                for (var i = 0; i < DownloadPieces; i++)
                {
                    await response.Body.WriteAsync(Piece, aborted);
                }

                break;
        }

        if (isGrpc)
        {
            response.AppendTrailer("grpc-status", "0");
        }
    }
}
