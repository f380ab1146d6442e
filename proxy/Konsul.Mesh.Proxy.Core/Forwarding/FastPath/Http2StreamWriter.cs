using Konsul.Mesh.Http.Http2;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>Writes the body and trailers of a <see cref="MessageBuffer"/> to an HTTP/2 stream in as few frames as possible.</summary>
internal static class Http2StreamWriter
{
    public static ValueTask WriteBodyAsync(this Http2Stream stream, MessageBuffer message, bool isEnd)
    {
        var endsWithData = isEnd && message.Trailers.IsEmpty;
        var writing = message.Body.IsEmpty && !endsWithData ? default : stream.WriteAsync(message.Body, endsWithData);
        return message.Trailers.IsEmpty ? writing : WriteTrailersAsync(stream, writing, message.Trailers);
    }

    private static async ValueTask WriteTrailersAsync(Http2Stream stream, ValueTask writing, ReadOnlyMemory<byte> trailers)
    {
        await writing;
        stream.WriteTrailers(trailers.Span);
    }
}
