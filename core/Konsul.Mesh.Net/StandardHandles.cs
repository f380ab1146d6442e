using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Konsul.Mesh.Net;

/// <summary>The process's output handles, and writes at the position that the system keeps for a handle.</summary>
internal static partial class StandardHandles
{
    private const int WindowsOutput = -11;
    private const int WindowsError = -12;
    private const int Interrupted = 4;

    public static SafeFileHandle Output() => new(OperatingSystem.IsWindows() ? GetStdHandle(WindowsOutput) : 1, ownsHandle: false);

    public static SafeFileHandle Error() => new(OperatingSystem.IsWindows() ? GetStdHandle(WindowsError) : 2, ownsHandle: false);

    /// <returns>The number of bytes written, which is 0 after an interruption; negative after an error, which Marshal then has.</returns>
    public static int Write(SafeFileHandle file, ReadOnlySpan<byte> bytes)
    {
        if (OperatingSystem.IsWindows())
            return WriteFile(file, bytes, bytes.Length, out var count, overlapped: 0) ? count : -1;
        var written = (int)Write(file, bytes, (nuint)bytes.Length);
        return written < 0 && Marshal.GetLastPInvokeError() == Interrupted ? 0 : written;
    }

    [UnsupportedOSPlatform("windows")]
    [LibraryImport("libc", EntryPoint = "write", SetLastError = true)]
    private static partial nint Write(SafeFileHandle file, ReadOnlySpan<byte> bytes, nuint count);

    [SupportedOSPlatform("windows")]
    [LibraryImport("kernel32.dll")]
    private static partial nint GetStdHandle(int device);

    [SupportedOSPlatform("windows")]
    [LibraryImport("kernel32.dll", SetLastError = true)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool WriteFile(SafeFileHandle file, ReadOnlySpan<byte> bytes, int count, out int written, nint overlapped);
}
