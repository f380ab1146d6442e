using System.Buffers.Binary;
using Google.Protobuf;
using Konsul.Mesh.Wire.Directories;
using Konsul.Mesh.Wire.Footprints;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Wire.Caching;

/// <summary>
/// The last good resources of one proxy in one file: "KMR1", CRC-32C of the rest, then a <see cref="CachedResources"/> message.
/// With "KMR2" they are incomplete without the <see cref="DirectoryLog"/> beside it.
/// Damage is reported, never thrown.
/// </summary>
public sealed class SnapshotCache(string directory, ProxyNode node)
{
    private const int HeaderLength = 8;
    private const long MaxLength = 256L << 20;

    private readonly string _path = Path.Combine(directory, "resources.bin");
    private readonly DirectoryLog _services = new(Path.Combine(directory, "directory.bin"), DirectoryKey.Of($"{node.Node}/{node.ProxyId}"));

    /// <param name="budget">The cache may have been written under a higher limit.</param>
    public CacheRead Read(ConfigurationBudget? budget = null)
    {
        try
        {
            if (!File.Exists(_path))
            {
                return default;
            }

            if (new FileInfo(_path).Length is < HeaderLength or > MaxLength)
            {
                return Bad("has an invalid size");
            }

            // The directory's file is at most twice its content. Resources are read twice, and decoding them takes more again.
            var leastBytes = (4 * new FileInfo(_path).Length) + (_services.FileLength / 2);
            if (budget is { IsLimited: true } && leastBytes > budget.CapacityFor(ResourceType.Endpoints))
            {
                return Bad($"is too large for a memory limit of {budget.MemoryLimit >> 20} MiB");
            }

            var bytes = File.ReadAllBytes(_path);
            if (!bytes.AsSpan().StartsWith("KMR1"u8) && !bytes.AsSpan().StartsWith("KMR2"u8))
            {
                return Bad("has an unknown format");
            }

            if (BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(4)) != CacheFile.Checksum(bytes.AsSpan(HeaderLength)))
            {
                return Bad("is corrupt: checksum mismatch");
            }

            var cached = CachedResources.Parser.ParseFrom(bytes, HeaderLength, bytes.Length - HeaderLength);
            return cached.Node?.ProxyId == node.ProxyId && cached.Node.Node == node.Node
                ? new CacheRead(cached.Types_, null, _services.Read()) { Revisions = cached.Revisions }
                : Bad($"belongs to another proxy, \"{cached.Node?.ProxyId}\"");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidProtocolBufferException or InvalidDataException)
        {
            return Bad($"cannot be read: {e.Message}");
        }
    }

    /// <summary>Returns null or an error. A full or read-only disk must not stop the proxy.</summary>
    public string? Write(IEnumerable<DeltaResponse> resources, bool needsDirectory = false, IEnumerable<string>? revisions = null)
    {
        var cached = new CachedResources { Node = node, Revisions = { revisions ?? [] } };
        cached.Types_.AddRange(resources);
        var bytes = new byte[HeaderLength + cached.CalculateSize()];
        (needsDirectory ? "KMR2"u8 : "KMR1"u8).CopyTo(bytes);
        cached.WriteTo(bytes.AsSpan(HeaderLength));
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(4), CacheFile.Checksum(bytes.AsSpan(HeaderLength)));
        return TryWrite(() => CacheFile.Replace(_path, file => file.Write(bytes)));
    }

    /// <inheritdoc cref="Write(IEnumerable{DeltaResponse}, bool, IEnumerable{string})"/>
    public string? Write(ServiceDirectory services) => TryWrite(() => _services.Write(services));

    private string? TryWrite(Action write)
    {
        try
        {
            write();
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return $"The configuration cache {_path} cannot be written: {e.Message}";
        }
    }

    private CacheRead Bad(string reason) => new(null, $"The configuration cache {_path} {reason}.");
}
