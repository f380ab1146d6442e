using System.Buffers;
using System.Buffers.Binary;
using System.IO.Compression;
using System.Text.Json.Serialization;

namespace Konsul.Mesh.Proxy.NodeAgent.Servers;

/// <summary>A response's content. It stays compressed if it arrived so, which takes a cached list a fraction of the memory.</summary>
[JsonConverter(typeof(ResponseBodyConverter))]
internal sealed class ResponseBody
{
    /// <summary>Kestrel copies all of a write into its pool, however slowly the client reads.</summary>
    private const int SegmentBytes = 16 * 1024;

    private readonly byte[] _stored;
    private readonly bool _isGzip;

    private ResponseBody(byte[] stored, bool isGzip) => (_stored, _isGzip) = (stored, isGzip);

    /// <summary>Without compression. A gzip stream ends with that size (RFC 1952).</summary>
    public int Length => _isGzip ? BinaryPrimitives.ReadInt32LittleEndian(_stored.AsSpan(^sizeof(int))) : _stored.Length;

    /// <summary>The memory that it takes.</summary>
    public int StoredLength => _stored.Length;

    /// <param name="encoding">The response's Content-Encoding.</param>
    public static ResponseBody Of(byte[] bytes, string? encoding = null) => new(bytes, isGzip: encoding == "gzip" && bytes.Length > 0);

    public static ResponseBody Compress(byte[] plain)
    {
        using var compressed = new MemoryStream();
        using (var gzip = new GZipStream(compressed, CompressionLevel.Fastest))
        {
            gzip.Write(plain);
        }

        return Of(compressed.ToArray(), "gzip");
    }

    /// <summary>The caller must not change the result.</summary>
    public byte[] ToArray()
    {
        if (!_isGzip)
        {
            return _stored;
        }

        var plain = new byte[Length];
        using var content = Open();
        content.ReadExactly(plain);
        return plain;
    }

    public bool HasSameContent(ResponseBody other) =>
        Length == other.Length && (_stored.AsSpan().SequenceEqual(other._stored) || ToArray().AsSpan().SequenceEqual(other.ToArray()));

    /// <summary>The content in pieces. Each is valid until the next.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> Segments()
    {
        var buffer = ArrayPool<byte>.Shared.Rent(SegmentBytes);
        try
        {
            using var content = Open();
            for (int count; (count = content.Read(buffer)) > 0;)
            {
                yield return buffer.AsMemory(0, count);
            }
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    public Stream Open() => _isGzip ? new GZipStream(new MemoryStream(_stored), CompressionMode.Decompress) : new MemoryStream(_stored);
}
