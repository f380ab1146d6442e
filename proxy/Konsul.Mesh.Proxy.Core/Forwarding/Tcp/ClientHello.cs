using System.Buffers.Binary;
using System.Net.Security;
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
    private const int SignatureAlgorithms = 13;

    /// <param name="start">The bytes received so far.</param>
    /// <returns>The SNI; empty if absent, or null if more bytes are needed.</returns>
    /// <exception cref="InvalidDataException">The bytes are not a valid ClientHello.</exception>
    public static string? NameOf(ReadOnlySpan<byte> start) => Parse(start, ReadName);

    /// <returns>Null if more bytes are needed.</returns>
    /// <exception cref="InvalidDataException">The bytes are not a valid ClientHello.</exception>
    public static CipherOffer? OfferOf(ReadOnlySpan<byte> start) => Parse(start, ReadOffer);

    private static T? Parse<T>(ReadOnlySpan<byte> start, Func<ReadOnlySpan<byte>, T> read)
        where T : class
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
            return read(message.Slice(MessageHeader, LengthOf(message)));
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

    private static string ReadName(ReadOnlySpan<byte> hello)
    {
        if (!TryFindExtension(hello, ServerName, out _, out var extension))
        {
            return "";
        }

        // RFC 6066 section 3: a list with one name of type 0.
        var names = Take(ref extension, 2)[1..];
        return Encoding.ASCII.GetString(Take(ref names, 2));
    }

    private static CipherOffer ReadOffer(ReadOnlySpan<byte> hello)
    {
        var hasSchemes = TryFindExtension(hello, SignatureAlgorithms, out var suites, out var extension);
        var schemes = hasSchemes ? Numbers(Take(ref extension, 2)) : [];
        return new CipherOffer([.. Numbers(suites).Select(suite => (TlsCipherSuite)suite)], schemes);
    }

    private static bool TryFindExtension(
        ReadOnlySpan<byte> hello, int wanted, out ReadOnlySpan<byte> cipherSuites, out ReadOnlySpan<byte> extension)
    {
        hello = hello[VersionAndRandom..];
        Take(ref hello, 1);
        cipherSuites = Take(ref hello, 2);
        Take(ref hello, 1);
        var extensions = hello.IsEmpty ? default : Take(ref hello, 2);
        while (!extensions.IsEmpty)
        {
            var type = BinaryPrimitives.ReadUInt16BigEndian(extensions);
            extensions = extensions[2..];
            extension = Take(ref extensions, 2);
            if (type == wanted)
            {
                return true;
            }
        }

        extension = default;
        return false;
    }

    private static ushort[] Numbers(ReadOnlySpan<byte> list)
    {
        var numbers = new ushort[list.Length / sizeof(ushort)];
        for (var i = 0; i < numbers.Length; i++)
        {
            numbers[i] = BinaryPrimitives.ReadUInt16BigEndian(list[(i * sizeof(ushort))..]);
        }

        return numbers;
    }

    /// <summary>Consumes a length-prefixed field.</summary>
    private static ReadOnlySpan<byte> Take(scoped ref ReadOnlySpan<byte> from, int lengthBytes)
    {
        var length = lengthBytes == 1 ? from[..1][0] : BinaryPrimitives.ReadUInt16BigEndian(from[..2]);
        var taken = from.Slice(lengthBytes, length);
        from = from[(lengthBytes + length)..];
        return taken;
    }
}
