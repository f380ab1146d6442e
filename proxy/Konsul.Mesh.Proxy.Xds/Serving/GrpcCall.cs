using System.Buffers.Binary;
using System.Globalization;
using Google.Protobuf;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Xds.Serving;

/// <summary>The server's side of a streaming call. Grpc.AspNetCore would link endpoint routing into every sidecar.</summary>
internal sealed class GrpcCall(HttpContext http)
{
    public const int Ok = 0;
    public const int InvalidArgument = 3;
    public const int PermissionDenied = 7;
    public const int ResourceExhausted = 8;
    public const int Unimplemented = 12;

    private const int HeaderSize = 5;
    private const int MaxMessageBytes = 1 << 20;

    /// <returns>Null once the client has closed its side.</returns>
    /// <exception cref="InvalidDataException">The message is compressed or too large.</exception>
    public async Task<byte[]?> ReadAsync()
    {
        var header = new byte[HeaderSize];
        if (await http.Request.Body.ReadAtLeastAsync(header, HeaderSize, throwOnEndOfStream: false, http.RequestAborted) < HeaderSize)
            return null;
        var length = BinaryPrimitives.ReadUInt32BigEndian(header.AsSpan(1));
        if (header[0] != 0 || length > MaxMessageBytes)
            throw new InvalidDataException("a message must be uncompressed and at most 1 MiB");
        var message = new byte[length];
        await http.Request.Body.ReadExactlyAsync(message, http.RequestAborted);
        return message;
    }

    public async Task WriteAsync(IMessage message)
    {
        var frame = new byte[HeaderSize + message.CalculateSize()];
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(1), frame.Length - HeaderSize);
        message.WriteTo(frame.AsSpan(HeaderSize));
        await http.Response.Body.WriteAsync(frame, http.RequestAborted);
    }

    public void End(int status, string message = "")
    {
        http.Response.AppendTrailer("grpc-status", status.ToString(CultureInfo.InvariantCulture));
        http.Response.AppendTrailer("grpc-message", Uri.EscapeDataString(message));
    }
}
