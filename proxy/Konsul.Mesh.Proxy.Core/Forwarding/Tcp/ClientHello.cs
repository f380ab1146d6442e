using System.Buffers.Binary;
using System.Text;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Tcp;

/// <summary>The first message of a TLS client (RFC 8446 sections 4.1.2 and 5.1), however its bytes are divided into records and packets.</summary>
internal static class ClientHello
{
    /// <summary>Longer ones are refused. With hybrid key shares they have about 2 KB.</summary>
    public const int MaxLength = 16 * 1024;

    private const byte HandshakeRecord = 22;
    private const byte Hello = 1;
    private const int RecordHeader = 5;
    private const int MessageHeader = 4;
    private const int VersionAndRandom = 34;
    private const int ServerName = 0;

    /// <param name="start">The bytes received so far.</param>
    /// <returns>The SNI; empty if absent, or null if more bytes are needed.</returns>
    /// <exception cref="InvalidDataException">The bytes are not a valid ClientHello.</exception>
    public static string? NameOf(ReadOnlySpan<byte> start)
    {
        var message = start.Length <= 4096 ? stackalloc byte[start.Length] : new byte[start.Length];
        var length = 0;
        while (!IsWhole(message[..length]))
        {
            if (!start.IsEmpty && start[0] != HandshakeRecord)
            {
                throw new InvalidDataException("The client did not send a TLS handshake.");
            }

            if (start.Length <= RecordHeader)
            {
                return null;
            }

            var part = start.Slice(RecordHeader, Math.Min(BinaryPrimitives.ReadUInt16BigEndian(start[3..]), start.Length - RecordHeader));
            part.CopyTo(message[length..]);
            length += part.Length;
            start = start[(RecordHeader + part.Length)..];
        }

        try
        {
            return Read(message.Slice(MessageHeader, LengthOf(message)));
        }
        catch (ArgumentOutOfRangeException)
        {
            throw new InvalidDataException("Truncated ClientHello.");
        }
    }

    private static int LengthOf(ReadOnlySpan<byte> message) => (message[1] << 16) | (message[2] << 8) | message[3];

    private static bool IsWhole(ReadOnlySpan<byte> message) => !message.IsEmpty && message[0] != Hello
        ? throw new InvalidDataException("The first TLS message is not a ClientHello.")
        : message.Length >= MessageHeader && message.Length >= MessageHeader + LengthOf(message);

    private static string Read(ReadOnlySpan<byte> hello)
    {
        hello = hello[VersionAndRandom..];
        Take(ref hello, 1);
        Take(ref hello, 2);
        Take(ref hello, 1);
        var extensions = hello.IsEmpty ? default : Take(ref hello, 2);
        while (!extensions.IsEmpty)
        {
            var type = BinaryPrimitives.ReadUInt16BigEndian(extensions);
            extensions = extensions[2..];
            var extension = Take(ref extensions, 2);
            if (type == ServerName)
            {
                // RFC 6066 section 3: a list with one name of type 0.
                var names = Take(ref extension, 2)[1..];
                return Encoding.ASCII.GetString(Take(ref names, 2));
            }
        }

        return "";
    }

    /// <summary>Consumes a length-prefixed field.</summary>
    private static ReadOnlySpan<byte> Take(ref ReadOnlySpan<byte> from, int lengthBytes)
    {
        var length = lengthBytes == 1 ? from[..1][0] : BinaryPrimitives.ReadUInt16BigEndian(from[..2]);
        var taken = from.Slice(lengthBytes, length);
        from = from[(lengthBytes + length)..];
        return taken;
    }
}
