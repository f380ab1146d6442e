using Konsul.Mesh.Net;
using Microsoft.Win32.SafeHandles;

namespace Konsul.Mesh.Server.Features.Quota;

/// <summary>
/// A file without a name, to which values are appended. Nothing closes it: any old view of the state may still read from it, so its space
/// is freed when the garbage collector finds that no value refers to it, or when the process ends.
/// </summary>
internal sealed class ValueSegment
{
    private readonly SafeFileHandle _file;
    private long _length;

    /// <exception cref="IOException">The file cannot be created.</exception>
    public ValueSegment(string directory) => _file = PrivateFiles.CreateUnnamed(directory);

    public long Length => Volatile.Read(ref _length);

    /// <summary>For one thread at a time.</summary>
    /// <returns>The value's offset.</returns>
    public long Append(ReadOnlySpan<byte> value)
    {
        var offset = _length;
        RandomAccess.Write(_file, value, offset);
        Volatile.Write(ref _length, offset + value.Length);
        return offset;
    }

    /// <returns>The number of bytes read.</returns>
    public int Read(Span<byte> destination, long offset) => RandomAccess.Read(_file, destination, offset);
}
