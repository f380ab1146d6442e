using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace FrameworkTests;

/// <summary>The programs of a test run, with their combined output.</summary>
public sealed class Processes : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);
    private static readonly HashSet<int> Taken = [];

    private readonly ConcurrentQueue<Process> _running = new();
    private readonly ConcurrentDictionary<string, int> _ids = new();
    private readonly ConcurrentQueue<string> _output = new();

    public static string Root { get; } = Path.GetFullPath(Path.Combine(AppContext.BaseDirectory, "../../../.."));

    public string Folder { get; } = Directory.CreateTempSubdirectory().FullName;

    public string Output => string.Join('\n', _output.TakeLast(200));

    public static string Variable(string name) =>
        Environment.GetEnvironmentVariable(name) ?? throw new InvalidOperationException($"{name} is not set; run eng/suites/framework.sh.");

    /// <summary>Below the ephemeral range, so that no connection takes the port before its program listens.</summary>
    public static int FreePort()
    {
        while (true)
        {
            var port = Random.Shared.Next(10_000, 20_000);
            using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            if (Taken.Add(port) && Record.Exception(() => socket.Bind(new IPEndPoint(IPAddress.Loopback, port))) is null)
            {
                return port;
            }
        }
    }

    public bool HasWritten(string text) => _output.Any(line => line.Contains(text, StringComparison.Ordinal));

    public void Start(string name, string program, params string[] arguments)
    {
        var start = new ProcessStartInfo(program, arguments)
        {
            WorkingDirectory = Path.Combine(Root, "App"),
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment = { ["HOME"] = Folder },
        };
        var process = Process.Start(start)!;
        _running.Enqueue(process);
        _ids[name] = process.Id;
        process.OutputDataReceived += (_, line) => _output.Enqueue($"{name}: {line.Data}");
        process.ErrorDataReceived += (_, line) => _output.Enqueue($"{name}: {line.Data}");
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
    }

    /// <summary>Stops every thread of a program, as a debugger does at a breakpoint.</summary>
    public async Task PauseAsync(string name, TimeSpan duration)
    {
        await SignalAsync("-STOP");
        await Task.Delay(duration);
        await SignalAsync("-CONT");

        async Task SignalAsync(string signal)
        {
            using var kill = Process.Start("sh", ["-c", $"kill {signal} {_ids[name]}"]);
            await kill.WaitForExitAsync();
            Assert.Equal(0, kill.ExitCode);
        }
    }

    /// <summary>Retries until the assertions hold.</summary>
    public async Task EventuallyAsync(Func<Task> assertions)
    {
        using var deadline = new CancellationTokenSource(Patience);
        while (await Record.ExceptionAsync(assertions) is { } failure)
        {
            Assert.False(deadline.IsCancellationRequested || _running.Any(process => process.HasExited), $"{failure}\n{Output}");
            await Task.Delay(100);
        }
    }

    public void Dispose()
    {
        foreach (var process in _running)
        {
            process.Kill(entireProcessTree: true);
            process.WaitForExit();
            process.Dispose();
        }

        Directory.Delete(Folder, recursive: true);
    }
}
