using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Konsul.Mesh.Net;

/// <summary>
/// Writes to a log that other writers share. A <see cref="FileStream"/> keeps a position of its own, even with
/// <see cref="FileMode.Append"/>, so it overwrites their lines and leaves a hole in a file that was truncated.
/// </summary>
public sealed partial class AppendStream : SequentialStream
{
    /// <summary>O_WRONLY, O_CREAT, O_APPEND and O_CLOEXEC.</summary>
    private const int OpenFlags = 0x1 | 0x40 | 0x400 | 0x80000;

    /// <summary>A log names users, addresses and paths.</summary>
    private const UnixFileMode CreationMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    private readonly SafeFileHandle _file;
    private readonly string _name;

    /// <summary>Whether the file was opened without O_APPEND, so that each write has to find its end.</summary>
    private readonly bool _seeksEnd;

    private AppendStream(SafeFileHandle file, string name, bool seeksEnd = false)
    {
        _file = file;
        _name = name;
        _seeksEnd = seeksEnd;
    }

    public override bool CanWrite => true;

    /// <summary>Creates a missing file for its owner alone. An existing one keeps its mode, by which it can be shared.</summary>
    /// <exception cref="IOException">The file cannot be opened.</exception>
    public static AppendStream Open(string path)
    {
        if (path.Contains('\0', StringComparison.Ordinal))
            throw new IOException("The path contains a null character.");
        if (!Platform.IsLinux)
            return OpenPortably(path);
        var descriptor = Open(path, OpenFlags, (int)CreationMode);
        return descriptor >= 0 ? new(new SafeFileHandle(descriptor, ownsHandle: true), path) : throw LastError(path);
    }

    public static AppendStream StandardOutput() => new(StandardHandles.Output(), "standard output");

    public static AppendStream StandardError() => new(StandardHandles.Error(), "standard error");

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        if (_seeksEnd)
        {
            RandomAccess.Write(_file, buffer, RandomAccess.GetLength(_file));
            return;
        }

        while (!buffer.IsEmpty)
        {
            var written = StandardHandles.Write(_file, buffer);
            if (written < 0)
                throw LastError(_name);
            buffer = buffer[written..];
        }
    }

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    protected override void Dispose(bool disposing)
    {
        if (disposing)
            _file.Dispose();
        base.Dispose(disposing);
    }

    private static AppendStream OpenPortably(string path)
    {
        try
        {
            var options = new FileStreamOptions
            {
                Mode = FileMode.OpenOrCreate,
                Access = FileAccess.Write,
                Share = FileShare.ReadWrite | FileShare.Delete,
                BufferSize = 0,
            };
            if (!OperatingSystem.IsWindows())
            {
                options.UnixCreateMode = CreationMode;
            }

            // Only a stream can set the mode of a new file. Without a buffer it holds nothing but the handle.
            var file = new FileStream(path, options).SafeFileHandle;
            return new AppendStream(file, path, seeksEnd: IsSeekable(file));
        }
        catch (Exception e) when (e is UnauthorizedAccessException or ArgumentException)
        {
            throw new IOException(e.Message, e);
        }
    }

    /// <summary>False for a pipe or a terminal.</summary>
    private static bool IsSeekable(SafeFileHandle file)
    {
        try
        {
            _ = RandomAccess.GetLength(file);
            return true;
        }
        catch (NotSupportedException)
        {
            return false;
        }
    }

    private static IOException LastError(string name) => new($"{Marshal.GetLastPInvokeErrorMessage()}: '{name}'");

    [SupportedOSPlatform("linux")]
    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags, int mode);
}
