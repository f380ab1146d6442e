using System.Globalization;
using System.Net.Http.Json;
using System.Text.Json;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Clients;

/// <summary><c>konsulctl lock</c> as a script's leader election: one at a time, the next one at once, and never two.</summary>
public sealed class LockCommandTests(SharedServer shared) : IClassFixture<SharedServer>, IAsyncDisposable
{
    /// <summary>Shorter than the session TTL, so a lock that is free within this time was released and did not expire.</summary>
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(2);
    private static readonly string[] LongTimeouts = ["--ttl", "10m", "--timeout", "60s"];
    private readonly TemporaryFolder _folder = new();
    private readonly ServerProcess _server = shared.Server;

    /// <summary>Tests count the server's sessions, so none may outlive its test.</summary>
    public async ValueTask DisposeAsync()
    {
        _folder.Dispose();
        foreach (var session in (await _server.Http.GetFromJsonAsync<JsonElement>("/v1/session/list")).EnumerateArray())
        {
            await _server.PutAsync($"/v1/session/destroy/{session.GetProperty("ID")}");
        }
    }

    [Fact]
    public async Task Lock_ManyWorkers_TakeTurnsAndCountThem()
    {
        var log = _folder.File("log");
        var work = $"echo in $KONSUL_LOCK_FENCE >> {log}; sleep 0.2; echo out $KONSUL_LOCK_FENCE >> {log}";
        var workers = Enumerable.Range(0, 4).Select(i => Lock($"worker {i}", "jobs", "--", "sh", "-c", work)).ToList();

        foreach (var worker in workers)
        {
            Assert.True(await worker.WaitForExitAsync(WaitTimeout) == 0, worker.Output);
            await worker.DisposeAsync();
        }

        Assert.Equal(
            Enumerable.Range(1, 4).SelectMany(i => new[] { $"in {i}", $"out {i}" }), await File.ReadAllLinesAsync(log, TestContext.Current.CancellationToken));
        Assert.Equal("[]", await _server.Http.GetStringAsync("/v1/session/list", TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task Lock_CommandExits_ReturnsItsExitCode()
    {
        await using var worker = Lock("worker", "code", "--", "sh", "-c", "exit 7");

        Assert.Equal(7, await worker.WaitForExitAsync(WaitTimeout));
    }

    [Fact]
    public async Task Lock_LostWhileTheCommandRuns_EndsTheCommandAndSaysSo()
    {
        await using var worker = Lock("worker", "lost", "--", "sh", "-c", "echo begun; exec sleep 600");
        await worker.WaitForLineAsync("begun");

        using var answer = await _server.Http.DeleteAsync("/v1/kv/lost/.lock", TestContext.Current.CancellationToken);

        Assert.Equal(1, await worker.WaitForExitAsync(WaitTimeout));
        Assert.Contains("the lock lost/.lock was lost", worker.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Lock_HolderIsKilled_EndsTheCommand()
    {
        await using var worker = Lock("worker", "killed", "--", "sh", "-c", "echo $$; echo begun; exec sleep 600");
        await worker.WaitForLineAsync("begun");
        var command = int.Parse(worker.Lines.First(), CultureInfo.InvariantCulture);
        Assert.True(IsRunning(command));

        worker.Send(Signal.Kill);

        await Eventually.HoldsAsync("the command has ended", () => Task.FromResult(!IsRunning(command)));
    }

    /// <summary>
    /// Linux sends its parent-death signal when the thread that started the command ends, and the pool retires idle threads. Here it does
    /// so after 100 ms. .NET starts the command from a lasting thread of its own, which inherits a worker's name. So the command waits
    /// until one thread of that name is left, and then gives that one time to retire too.
    /// </summary>
    [Fact]
    public async Task Lock_PoolThreadsRetire_KeepsTheCommandRunning()
    {
        const string AwaitRetirement = """
            while [ $(grep -ls 'TP Worker' /proc/$PPID/task/*/comm | wc -l) -gt 1 ]; do sleep 0.05; done
            sleep 0.5
            exit 7
            """;
        var idleTimeout = new Dictionary<string, string> { ["DOTNET_ThreadPool_ThreadTimeoutMs"] = "0x64" };
        string[] arguments = ["lock", "retired", "--address", $"http://127.0.0.1:{_server.HttpPort}", .. LongTimeouts];

        await using var worker = ProgramProcess.Start(
            "worker", Programs.Ctl, [.. arguments, "--", "sh", "-c", AwaitRetirement], idleTimeout);

        Assert.Equal(7, await worker.WaitForExitAsync(WaitTimeout));
    }

    [Fact]
    public async Task Lock_HolderIsStopped_TheNextOneHasItAtOnce()
    {
        await using var first = Held("first");
        await first.WaitForLineAsync("held turn/.lock 1");
        await using var second = Held("second");
        await Eventually.HoldsAsync("two sessions wait for it", async () =>
            (await _server.Http.GetStringAsync("/v1/session/list")).Split("\"ID\"").Length == 3);

        first.Send(Signal.Terminate);

        await second.WaitForLineAsync("held turn/.lock 2", WaitTimeout);
        Assert.DoesNotContain("held", string.Join('\n', first.Lines.Skip(1)), StringComparison.Ordinal);
    }

    /// <summary>An orphan that has ended stays a zombie where nothing reaps it.</summary>
    private static bool IsRunning(int id)
    {
        try
        {
            return !File.ReadAllText($"/proc/{id}/status").Contains("(zombie)", StringComparison.Ordinal);
        }
        catch (IOException)
        {
            return false;
        }
    }

    /// <summary>Without a command. A pipe that is opened for reading and writing never ends, so neither does the standard input.</summary>
    private ProgramProcess Held(string name)
    {
        var pipe = _folder.File($"{name}.pipe");
        return ProgramProcess.Start(
            name, "/bin/sh", ["-c", $"mkfifo {pipe} && exec {Programs.Ctl} lock turn {string.Join(' ', LongTimeouts)} --address http://127.0.0.1:{_server.HttpPort} 0<>{pipe}"]);
    }

    private ProgramProcess Lock(string name, params string[] arguments) => ProgramProcess.Start(
        name, Programs.Ctl, ["lock", "--address", string.Create(CultureInfo.InvariantCulture, $"http://127.0.0.1:{_server.HttpPort}"), .. LongTimeouts, .. arguments]);
}
