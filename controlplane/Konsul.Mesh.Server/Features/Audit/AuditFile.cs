using System.Globalization;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Net;
using Konsul.Mesh.Server.Configuration;
using Microsoft.Win32.SafeHandles;

namespace Konsul.Mesh.Server.Features.Audit;

/// <summary>
/// Appends lines to a file and rotates it by size. The file is opened for each batch, so it may be moved, truncated or deleted at any time.
/// Not thread-safe.
/// </summary>
internal sealed partial class AuditFile(AuditSettings settings, TimeProvider time)
{
    private const string StampFormat = "yyyyMMdd'T'HHmmss.fff'Z'";

    /// <summary>
    /// O_RDWR, O_CREAT, O_APPEND and O_CLOEXEC. FileMode.Append only seeks, which races with copytruncate. With O_NONBLOCK, RandomAccess
    /// would ignore its offsets. A named pipe does not need that flag, because Linux opens one for reading and writing without waiting.
    /// </summary>
    private const int OpenFlags = 0x2 | 0x40 | 0x400 | 0x80000;

    private const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    public string FullName { get; } = Path.GetFullPath(settings.File!);

    /// <summary>Rotation moves the file itself, not a symbolic link to it.</summary>
    private string Target => File.ResolveLinkTarget(FullName, returnFinalTarget: true)?.FullName ?? FullName;

    public static bool IsFailure(Exception e) =>
        e is IOException or UnauthorizedAccessException or NotSupportedException or ArgumentOutOfRangeException;

    /// <exception cref="StartupException">Usage (64): the file cannot be written or rotated.</exception>
    public void Create()
    {
        var (action, hint) = ("write to", "");
        try
        {
            PrivateFiles.CreateDirectory(Path.GetDirectoryName(FullName) ?? FullName);
            Open(out _).Dispose();
            (action, hint) = ("rotate", " Make its directory writable, or set --audit-max-size 0.");
            if (settings.MaxBytes > 0)
                File.Create($"{Target}.{Path.GetRandomFileName()}", 1, FileOptions.DeleteOnClose).Dispose();
        }
        catch (Exception e) when (IsFailure(e))
        {
            var reason = e is NotSupportedException ? "it is not a regular file" : e.Message;
            throw new StartupException(ExitCode.Usage, $"cannot {action} --audit-file {FullName}: {reason}{hint}", e);
        }
    }

    /// <summary>Returns once the operating system has the lines. Throws what <see cref="IsFailure"/> matches.</summary>
    public void Append(ReadOnlySpan<byte> lines)
    {
        using (var file = Open(out var length))
        {
            if (settings.MaxBytes == 0 || length == 0 || length + lines.Length <= settings.MaxBytes)
            {
                Write(file, length, lines);
                return;
            }
        }

        Rotate();
        using var fresh = Open(out var start);
        Write(fresh, start, lines);
    }

    private static void Write(SafeFileHandle file, long length, ReadOnlySpan<byte> lines)
    {
        // A full disk or a crash may have left half a line.
        Span<byte> last = stackalloc byte[1];
        if (length > 0 && RandomAccess.Read(file, last, length - 1) == 1 && last[0] != '\n')
            RandomAccess.Write(file, "\n"u8, length++);
        RandomAccess.Write(file, lines, length);
    }

    private SafeFileHandle Open(out long length)
    {
        var file = Platform.IsLinux ? OpenForAppend() : OpenPortably();
        try
        {
            length = RandomAccess.GetLength(file);
            return file;
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    [SupportedOSPlatform("linux")]
    private SafeFileHandle OpenForAppend()
    {
        var descriptor = Open(FullName, OpenFlags, (int)Private);
        if (descriptor < 0)
            throw new IOException(Marshal.GetLastPInvokeErrorMessage());
        return new SafeFileHandle(descriptor, ownsHandle: true);
    }

    /// <summary>Only a stream can set the mode of a new file. Without a buffer it holds nothing but the handle.</summary>
    private SafeFileHandle OpenPortably()
    {
        var options = new FileStreamOptions
        {
            Mode = FileMode.OpenOrCreate,
            Access = FileAccess.ReadWrite,
            Share = FileShare.ReadWrite | FileShare.Delete,
            BufferSize = 0,
        };
        if (!OperatingSystem.IsWindows())
            options.UnixCreateMode = Private;
        return new FileStream(FullName, options).SafeFileHandle;
    }

    private void Rotate()
    {
        var target = Target;
        var stamps = new List<DateTime>();
        foreach (var path in Directory.EnumerateFiles(Path.GetDirectoryName(target)!))
        {
            if (path.StartsWith($"{target}.", StringComparison.Ordinal) && DateTime.TryParseExact(
                path.AsSpan(target.Length + 1), StampFormat, CultureInfo.InvariantCulture, DateTimeStyles.AdjustToUniversal, out var found))
            {
                stamps.Add(found);
            }
        }

        // Names stay in order even if the clock goes back.
        stamps.Add(stamps.Select(s => s.AddMilliseconds(1)).Append(time.GetUtcNow().UtcDateTime).Max());
        stamps.Sort();
        File.Move(target, NameOf(stamps[^1]));
        foreach (var old in stamps.SkipLast(settings.Retain))
            File.Delete(NameOf(old));

        string NameOf(DateTime stamp) => $"{target}.{stamp.ToString(StampFormat, CultureInfo.InvariantCulture)}";
    }

    [SupportedOSPlatform("linux")]
    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags, int mode);
}
