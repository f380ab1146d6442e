namespace Konsul.Mesh.Raft.Host.Files;

internal static class LogFileExtensions
{
    /// <summary>ENOSPC and EDQUOT: the numbers are the same on all Linux architectures that .NET runs on.</summary>
    private const int NoSpace = 28;
    private const int Quota = 122;

    private const int MacOSQuota = 69;

    /// <summary>ERROR_DISK_FULL and ERROR_HANDLE_DISK_FULL, as HRESULTs.</summary>
    private const int WindowsDiskFull = unchecked((int)0x80070070);
    private const int WindowsHandleDiskFull = unchecked((int)0x80070027);

    public static bool IsDiskFull(this IOException e) =>
        e.HResult is NoSpace or Quota or WindowsDiskFull or WindowsHandleDiskFull || (e.HResult == MacOSQuota && OperatingSystem.IsMacOS());

    public static void WriteAll(this ILogFile file, long offset, ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            var written = file.Write(offset, bytes);
            if (written <= 0)
            {
                throw new IOException($"A write of {bytes.Length} bytes made no progress.");
            }

            offset += written;
            bytes = bytes[written..];
        }
    }

    /// <returns>The number of bytes read.</returns>
    public static int ReadAll(this ILogFile file, long offset, Span<byte> into)
    {
        var total = 0;
        while (total < into.Length)
        {
            var read = file.Read(offset + total, into[total..]);
            if (read <= 0)
            {
                break;
            }

            total += read;
        }

        return total;
    }
}
