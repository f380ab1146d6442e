using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Konsul.Mesh.TestKit.Processes;

/// <summary>
/// A child process with its output kept. Disposal sends SIGTERM, and kills the process tree after a timeout.
/// </summary>
public sealed partial class ProgramProcess : IAsyncDisposable
{
    private const int NoSuchProcess = 3;
    private static readonly ConcurrentDictionary<ProgramProcess, bool> Undisposed = new();
    private readonly Process _process;
    private readonly ConcurrentQueue<string> _lines = new();
    private readonly ConcurrentQueue<string> _standardOutput = new();
    private readonly int _keptLines;
    private readonly TimeSpan _stopTimeout;
    private bool _disposed;

    // xunit does not dispose a fixture whose initialization failed.
    static ProgramProcess() => AppDomain.CurrentDomain.ProcessExit += (_, _) =>
    {
        foreach (var program in Undisposed.Keys)
        {
            program.Send(Signal.Kill);
        }
    };

    private ProgramProcess(Process process, string name, int keptLines, TimeSpan stopTimeout)
    {
        (_process, Name, _keptLines, _stopTimeout) = (process, name, keptLines, stopTimeout);
        process.OutputDataReceived += (_, e) => Keep(_lines, e.Data);
        process.OutputDataReceived += (_, e) => Keep(_standardOutput, e.Data);
        process.ErrorDataReceived += (_, e) => Keep(_lines, e.Data);
    }

    public string Name { get; }

    public int Id => _process.Id;

    public bool HasExited => _process.HasExited;

    public int ExitCode => _process.ExitCode;

    /// <summary>The last lines of stdout and stderr, as they came.</summary>
    public IReadOnlyCollection<string> Lines => _lines;

    public string Output => string.Join('\n', _lines);

    /// <summary>For parsing: in <see cref="Output"/>, a line of stderr can land between any two of these.</summary>
    public string StandardOutput => string.Join('\n', _standardOutput);

    /// <param name="name">For messages.</param>
    /// <param name="environment">Added to this process's variables.</param>
    /// <param name="workingDirectory">Default: the temporary folder.</param>
    /// <param name="input">A few lines for stdin; none by default.</param>
    /// <param name="limits">Apply if the file is the konsul-proxy under test. Default: <see cref="ProxyLimits.Default"/>.</param>
    public static ProgramProcess Start(
        string name, string file, IEnumerable<string> arguments, IReadOnlyDictionary<string, string>? environment = null, string? workingDirectory = null,
        string? input = null, ProxyLimits? limits = null)
    {
        string[] command = ProxyLauncher.IsProxyUnderTest(file)
            ? ProxyLauncher.Command(file, [.. arguments], limits ?? ProxyLimits.Default)
            : [file, .. arguments];
        var start = new ProcessStartInfo(command[0], command[1..]) { WorkingDirectory = workingDirectory ?? Path.GetTempPath() };

        // The programs read their options from KONSUL_* variables; only those that the test passes may reach them.
        foreach (var key in start.Environment.Keys.Where(key => key.StartsWith("KONSUL_", StringComparison.Ordinal)).ToArray())
        {
            start.Environment.Remove(key);
        }

        foreach (var (key, value) in environment ?? new Dictionary<string, string>())
        {
            start.Environment[key] = value;
        }

        return Start(name, start, input, keptLines: 5_000, TimeSpan.FromSeconds(10));
    }

    /// <summary>For benchmarks: inherits the working directory and the KONSUL_* variables, and keeps little output.</summary>
    public static ProgramProcess StartMeasured(
        string name, string file, IEnumerable<string> arguments, params (string Name, string Value)[] environment)
    {
        var start = new ProcessStartInfo(file, arguments);
        Array.ForEach(environment, variable => start.Environment[variable.Name] = variable.Value);
        return Start(name, start, null, keptLines: 100, TimeSpan.FromSeconds(5));
    }

    private static ProgramProcess Start(string name, ProcessStartInfo start, string? input, int keptLines, TimeSpan stopTimeout)
    {
        start.RedirectStandardInput = start.RedirectStandardOutput = start.RedirectStandardError = true;
        var process = Process.Start(start) ?? throw new InvalidOperationException($"{start.FileName} did not start.");
        var program = new ProgramProcess(process, name, keptLines, stopTimeout);
        Undisposed[program] = true;
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        program.Feed(input);
        return program;
    }

    public void Send(Signal signal)
    {
        // The process may exit between the check and the signal.
        if (!_process.HasExited && Kill(_process.Id, (int)signal) != 0 && Marshal.GetLastPInvokeError() != NoSuchProcess)
        {
            throw new InvalidOperationException($"kill({_process.Id}, {signal}) failed: {Marshal.GetLastPInvokeErrorMessage()}");
        }

        // kill(2) returns before the threads have stopped, and they could still serve the test's next request.
        SpinWait.SpinUntil(() => signal != Signal.Stop || IsStopped(), TimeSpan.FromSeconds(5));

        bool IsStopped()
        {
            try
            {
                return Directory.EnumerateDirectories($"/proc/{_process.Id}/task").Select(task => File.ReadAllText($"{task}/stat"))
                    .All(stat => stat[stat.LastIndexOf(')') + 2] is 'T' or 't' or 'Z');
            }
            catch (IOException)
            {
                return !Directory.Exists($"/proc/{_process.Id}");
            }
        }
    }

    /// <summary>Waits for the end and returns the exit code; also waits until all output has been read.</summary>
    public async Task<int> WaitForExitAsync(TimeSpan? timeout = null)
    {
        using var deadline = new CancellationTokenSource(timeout ?? Eventually.DefaultTimeout);
        try
        {
            await _process.WaitForExitAsync(deadline.Token);
        }
        catch (OperationCanceledException)
        {
            throw new TimeoutException($"{Name} did not exit. Its output:\n{Output}");
        }

        return _process.ExitCode;
    }

    /// <summary>Sends the signal, waits for the exit and disposes.</summary>
    public async Task EndAsync(Signal signal)
    {
        Send(signal);
        await WaitForExitAsync();
        await DisposeAsync();
    }

    public Task WaitForLineAsync(string text, TimeSpan? timeout = null) =>
        Eventually.HoldsAsync(
            $"{Name} prints \"{text}\"",
            async () =>
            {
                if (_process.HasExited)
                {
                    // Wait for the remaining output.
                    await _process.WaitForExitAsync();
                }

                if (_lines.Any(l => l.Contains(text, StringComparison.Ordinal)))
                {
                    return null;
                }

                ThrowIfEnded();
                return StateText();
            },
            timeout);

    /// <summary>Private memory (RssAnon), bytes.</summary>
    public long PrivateMemory()
    {
        var line = File.ReadLines($"/proc/{Id}/status").First(l => l.StartsWith("RssAnon:", StringComparison.Ordinal));
        return long.Parse(line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[^2], System.Globalization.CultureInfo.InvariantCulture) * 1024;
    }

    /// <summary>May be called again: a test may stop what its mesh would stop at the end.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_disposed)
        {
            return;
        }

        _disposed = true;
        Undisposed.TryRemove(this, out _);
        if (!_process.HasExited)
        {
            _ = Kill(_process.Id, (int)Signal.Continue);
            _ = Kill(_process.Id, (int)Signal.Terminate);
            using var deadline = new CancellationTokenSource(_stopTimeout);
            try
            {
                await _process.WaitForExitAsync(deadline.Token);
            }
            catch (OperationCanceledException)
            {
                _process.Kill(entireProcessTree: true);
                await _process.WaitForExitAsync(CancellationToken.None);
            }
        }

        _process.Dispose();
    }

    /// <summary>Sends SIGKILL unless it is disposed, so that a teardown does not wait for a drain that no test observes.</summary>
    internal void Abort()
    {
        if (!_disposed)
        {
            Send(Signal.Kill);
        }
    }

    /// <exception cref="ProgramEndedException">It runs no more.</exception>
    public void ThrowIfEnded()
    {
        if (_process.HasExited)
        {
            throw new ProgramEndedException(StateText());
        }
    }

    internal string StateText() =>
        (_process.HasExited ? $"{Name} exited with {_process.ExitCode}" : $"{Name} runs") + "; its last lines:\n" + string.Join('\n', _lines.TakeLast(20));

    private void Feed(string? input)
    {
        try
        {
            _process.StandardInput.Write(input);
            _process.StandardInput.Close();
        }
        catch (IOException)
        {
            // It has ended already; its exit code tells more.
        }
    }

    [LibraryImport("libc", EntryPoint = "kill", SetLastError = true)]
    private static partial int Kill(int pid, int signal);

    private void Keep(ConcurrentQueue<string> lines, string? line)
    {
        if (line is null)
        {
            return;
        }

        lines.Enqueue(line);
        while (lines.Count > _keptLines)
        {
            lines.TryDequeue(out _);
        }
    }
}
