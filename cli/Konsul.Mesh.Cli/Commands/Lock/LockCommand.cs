using System.CommandLine;
using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Cli.Commands.Lock;

/// <summary>
/// Leader election for scripts. With a command: runs it while the lock is held, ends it when the lock is lost, and returns its exit code. Without one:
/// prints a line when the lock is held and keeps it until standard input ends or the program is stopped.
/// </summary>
internal static class LockCommand
{
    private const int MaxLockDelaySeconds = 60;

    private static readonly Argument<string> Prefix = new("prefix") { Description = "Key prefix; the lock is stored at PREFIX/.lock" };
    private static readonly Argument<string[]> Child = new("command")
    {
        Arity = ArgumentArity.ZeroOrMore,
        Description = "Command to run while holding the lock, after --; KONSUL_LOCK_FENCE contains the fencing token",
    };

    private static readonly Option<string?> Ttl = new("--ttl")
    {
        Description = "Session TTL, at least 10s; a failed holder loses the lock within twice the TTL [default: 15s]",
        HelpName = "DURATION",
    };
    private static readonly Option<string?> LockDelay = new("--lock-delay")
    {
        Description = "How long the lock stays unavailable after its holder fails [default: the TTL plus 6s, up to 60s]",
        HelpName = "DURATION",
    };

    private static readonly Option<string?> Value = new("--value") { Description = "Value to store in the lock key", HelpName = "TEXT" };

    public static Command Create(CliEnvironment environment) =>
        new Command("lock", "Acquire a lock and run a command while holding it; exit 1 if the lock is lost")
        {
            Prefix, Child, Ttl, LockDelay, Value,
        }.Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var key = run.Required(Prefix).Trim('/') is { Length: > 0 } prefix
            ? $"{prefix}/.lock"
            : throw new CliException(CliExit.Usage, "the prefix must not be empty");
        var ttl = Settings.DurationOf("--ttl", run.Value(Ttl) ?? "15s");

        // A session ends early when its node is removed. A holder that is cut off needs up to the TTL to notice, and then time to stop.
        var lockDelay = run.Value(LockDelay) is { } given
            ? Settings.DurationOf("--lock-delay", given)
            : TimeSpan.FromSeconds(Math.Min((ttl + ProcessTree.Grace).TotalSeconds + 1, MaxLockDelaySeconds));
        using var held = new SessionLock(run, key, run.Value(Value) ?? "", ttl, lockDelay);
        try
        {
            await held.AcquireAsync(run.Cancellation);
            using var end = CancellationTokenSource.CreateLinkedTokenSource(run.Cancellation);
            var (keeping, working) = (held.KeepAsync(end.Token), WorkAsync(run, key, held.Fence, end.Token));
            await Task.WhenAny(keeping, working);
            var lost = keeping.IsCompleted && !working.IsCompleted && !run.Cancellation.IsCancellationRequested;
            await end.CancelAsync();
            var code = await working;
            await keeping;
            return lost ? throw new CliException(CliExit.Failed, $"the lock {key} was lost") : new CommandResult { Code = code };
        }
        finally
        {
            await held.ReleaseAsync();
        }
    }

    private static Task<int> WorkAsync(Invocation run, string key, ulong fence, CancellationToken cancellation) => run.Value(Child) is { Length: > 0 } command
        ? ChildAsync(command, key, fence, cancellation)
        : HoldAsync(run, key, fence, cancellation);

    private static async Task<int> HoldAsync(Invocation run, string key, ulong fence, CancellationToken cancellation)
    {
        Renderer.WriteMessage(run.Environment.Out, string.Create(CultureInfo.InvariantCulture, $"held {key} {fence}\n"));
        await run.Environment.Out.FlushAsync(cancellation);
        var buffer = new byte[256];
        try
        {
            // Only EOF matters. A terminal read cannot be canceled, so it is abandoned.
            while (await Task.Run(() => run.Environment.In.Read(buffer), CancellationToken.None).WaitAsync(cancellation) > 0)
            {
            }
        }
        catch (OperationCanceledException)
        {
            // Lost, or stopped.
        }

        return CliExit.Ok;
    }

    private static async Task<int> ChildAsync(string[] command, string key, ulong fence, CancellationToken cancellation)
    {
        var start = new ProcessStartInfo(command[0], command[1..]) { UseShellExecute = false };
        start.Environment["KONSUL_LOCK_KEY"] = key;
        start.Environment["KONSUL_LOCK_FENCE"] = fence.ToString(CultureInfo.InvariantCulture);
        if (Platform.IsLinux || OperatingSystem.IsWindows())
        {
            // The command would otherwise outlive the lock of a konsulctl that is killed.
            start.KillOnParentExit = true;
        }

        Process process;
        try
        {
            process = Process.Start(start)!;
        }
        catch (Win32Exception e)
        {
            throw new CliException(CliExit.Usage, $"cannot run {command[0]}: {e.Message}");
        }

        using (process)
        {
            try
            {
                await process.WaitForExitAsync(cancellation);
            }
            catch (OperationCanceledException)
            {
                await ProcessTree.StopAsync(process, TimeProvider.System);
            }

            return process.ExitCode;
        }
    }
}
