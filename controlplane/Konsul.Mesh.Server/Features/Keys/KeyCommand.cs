using System.Collections.Immutable;
using System.ComponentModel;
using System.Diagnostics;
using System.Text.RegularExpressions;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Net;
using Konsul.Mesh.Server.Configuration;

namespace Konsul.Mesh.Server.Features.Keys;

/// <summary><c>--ca-kek-command</c>: runs a program, without a shell, and reads the keys from its standard output.</summary>
internal sealed partial class KeyCommand(KekCommandSettings settings, TimeProvider time) : IKeySource
{
    private const int MaxOutputLength = 64 * 1024;
    private const int MaxErrorLength = 500;

    /// <summary>Without the arguments, which may hold credentials.</summary>
    public string Name => $"--ca-kek-command ({settings.Arguments[0]})";

    public async Task<ImmutableArray<KeyEncryptionKey>> LoadAsync(CancellationToken cancellation)
    {
        using var deadline = new Deadline(settings.Timeout, time, cancellation);
        try
        {
            return KeyEncryptionKey.Parse(await RunAsync(deadline.Token));
        }
        catch (FormatException e)
        {
            throw new StartupException(ExitCode.BadFile, $"{Name} must print 32-byte keys in base64, one per line: {e.Message}");
        }
        catch (Win32Exception e)
        {
            throw new StartupException(ExitCode.BadFile, $"cannot run {Name}: {new Win32Exception(e.NativeErrorCode).Message}");
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new StartupException(ExitCode.Unavailable, $"{Name} timed out after {settings.Timeout.TotalSeconds}s");
        }
    }

    private async Task<string> RunAsync(CancellationToken cancellation)
    {
        var start = new ProcessStartInfo(settings.Arguments[0], settings.Arguments.Skip(1));
        (start.RedirectStandardInput, start.RedirectStandardOutput, start.RedirectStandardError) = (true, true, true);

        // The server's options, tokens among them, may be in its environment.
        foreach (var name in start.Environment.Keys.Where(k => k.StartsWith("KONSUL_", StringComparison.Ordinal)).ToList())
            start.Environment.Remove(name);
        using var process = Process.Start(start)!;
        try
        {
            process.StandardInput.Close();
            var (output, error) = (ReadAsync(process.StandardOutput, cancellation), ReadAsync(process.StandardError, cancellation));
            await process.WaitForExitAsync(cancellation);
            if (process.ExitCode != 0)
            {
                var reason = Redact(await error ?? "");
                throw new StartupException(ExitCode.Unavailable, $"{Name} exited with code {process.ExitCode}: {reason}".TrimEnd(':', ' '));
            }

            return await output ?? throw new FormatException($"the output exceeds {MaxOutputLength / 1024} KiB");
        }
        finally
        {
            if (!process.HasExited)
                process.Kill(entireProcessTree: true);
        }
    }

    /// <summary>Null if there is too much. The rest is drained, so that the program does not block on a full pipe.</summary>
    private static async Task<string?> ReadAsync(StreamReader reader, CancellationToken cancellation)
    {
        using var owned = reader;
        var buffer = new char[MaxOutputLength + 1];
        var length = await reader.ReadBlockAsync(buffer, cancellation);
        await reader.BaseStream.CopyToAsync(Stream.Null, cancellation);
        return length > MaxOutputLength ? null : new string(buffer, 0, length);
    }

    /// <summary>The end of standard error on one line. A script under <c>set -x</c> prints its keys there.</summary>
    private static string Redact(string error)
    {
        var text = Whitespace().Replace(KeyLike().Replace(error, "[redacted]"), " ").Trim().TrimEnd('.');
        return text.Length > MaxErrorLength ? "..." + text[^MaxErrorLength..] : text;
    }

    [GeneratedRegex("[A-Za-z0-9+/]{40,}=*")]
    private static partial Regex KeyLike();

    [GeneratedRegex(@"[\s\p{Cc}]+")]
    private static partial Regex Whitespace();
}
