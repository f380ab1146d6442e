using System.Buffers.Binary;
using Google.Protobuf;
using Konsul.Mesh.Wire.Directories;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Wire.Caching;

/// <summary>
/// A directory on disk, as a log so that a change costs only its own size: "KMD1", then for each <see cref="DirectoryUpdate"/> its length,
/// checksum and bytes. An incomplete last update is ignored. The file is replaced by rename once it has doubled. Not thread-safe.
/// </summary>
/// <param name="owner">Mixed into the checksums, so that another proxy's file is never read.</param>
internal sealed class DirectoryLog(string path, uint owner)
{
    private const int HeaderLength = 8;
    private const int MinCompactionLength = 256 << 10;

    private ServiceDirectory? _written;
    private long _length;
    private long _compactionLength;

    public long FileLength => new FileInfo(path) is { Exists: true } file ? file.Length : 0;

    private static ReadOnlySpan<byte> Magic => "KMD1"u8;

    /// <returns>Null if the file holds no complete directory.</returns>
    public ServiceDirectory? Read()
    {
        if (!File.Exists(path))
            return null;

        using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
        Span<byte> header = stackalloc byte[HeaderLength];
        if (file.Read(header[..Magic.Length]) < Magic.Length || !header.StartsWith(Magic))
            return null;

        var (staged, committed) = (ServiceDirectory.Empty, (ServiceDirectory?)null);
        while (file.ReadAtLeast(header, HeaderLength, throwOnEndOfStream: false) == HeaderLength)
        {
            var length = BinaryPrimitives.ReadUInt32LittleEndian(header);
            if (length > Math.Min(file.Length - file.Position, DirectoryDelta.MaxMessageBytes))
                break;

            var bytes = new byte[length];
            file.ReadExactly(bytes);
            if (BinaryPrimitives.ReadUInt32LittleEndian(header[4..]) != (CacheFile.Checksum(bytes) ^ owner))
                break;

            var page = DirectoryUpdate.Parser.ParseFrom(bytes);
            staged = DirectoryDelta.Apply(page, staged, committed ?? ServiceDirectory.Empty, null);
            committed = page.Complete ? staged : committed;
        }

        return committed;
    }

    public void Write(ServiceDirectory directory)
    {
        if (directory == _written)
            return;

        (var from, _written) = (_written, null);

        // During a hot restart the other process replaces the file too.
        if (from is not null && _length < _compactionLength && new FileInfo(path) is { Exists: true } found && found.Length == _length)
        {
            using var file = new FileStream(path, FileMode.Append, FileAccess.Write, FileShare.ReadWrite);
            Append(file, from, directory);
        }
        else
        {
            CacheFile.Replace(path, file =>
            {
                file.Write(Magic);
                Append(file, ServiceDirectory.Empty, directory);
            });
            _compactionLength = Math.Max(MinCompactionLength, 2 * _length);
        }

        _written = directory;
    }

    private void Append(FileStream file, ServiceDirectory from, ServiceDirectory to)
    {
        Span<byte> header = stackalloc byte[HeaderLength];
        foreach (var page in DirectoryDelta.Between(from, to))
        {
            var bytes = page.ToByteArray();
            BinaryPrimitives.WriteInt32LittleEndian(header, bytes.Length);
            BinaryPrimitives.WriteUInt32LittleEndian(header[4..], CacheFile.Checksum(bytes) ^ owner);
            file.Write(header);
            file.Write(bytes);
        }

        _length = file.Position;
    }
}
