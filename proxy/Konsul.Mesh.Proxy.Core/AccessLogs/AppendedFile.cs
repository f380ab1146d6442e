using Konsul.Mesh.Net;

namespace Konsul.Mesh.Proxy.Core.AccessLogs;

/// <summary>Reopens the file in append mode for each write, so that it can be rotated at any time.</summary>
internal sealed class AppendedFile(string path) : SequentialStream
{
    public override bool CanWrite => true;

    /// <exception cref="IOException">The file cannot be written.</exception>
    public override void Write(ReadOnlySpan<byte> buffer)
    {
        try
        {
            using var file = new FileStream(path, FileMode.Append, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);
            file.Write(buffer);
        }
        catch (UnauthorizedAccessException e)
        {
            throw new IOException(e.Message, e);
        }
    }

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));
}
