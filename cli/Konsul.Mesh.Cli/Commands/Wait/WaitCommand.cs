using System.CommandLine;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Model;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Cli.Commands.Wait;

/// <summary>Repeats a <see cref="ReadinessPoll"/> until it finds nothing to wait for.</summary>
internal static class WaitCommand
{
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromMinutes(1);

    /// <summary>A server that hangs must not use up the whole wait, since it may be replaced meanwhile.</summary>
    private static readonly TimeSpan PollTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(1);

    /// <summary>After this long, a terminal is told what is missing.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    private static readonly Argument<string[]> Services = new("service")
    {
        Description = "Services that must be healthy; with none, it waits for the servers and all connected proxies",
        Arity = ArgumentArity.ZeroOrMore,
    };

    private static readonly Option<int?> Instances = new("--instances")
    {
        Description = "How many healthy instances each service needs [default: 1]",
        HelpName = "N",
    };

    public static Command Create(CliEnvironment environment) =>
        new Command("wait", "Wait until services are healthy and their proxies have every change; exit 124 after --timeout, or else 1m")
        {
            Services, Instances,
        }.Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var services = ReadServices(run);
        var poll = new ReadinessPoll(run.Api, services, ReadInstances(run, services));
        var timeout = run.Value(GlobalOptions.Timeout) is null ? DefaultTimeout : run.Settings.Timeout;
        await WaitAsync(run, poll, timeout);
        return new CommandResult
        {
            Data = new JsonObject
            {
                ["Services"] = new JsonArray([.. services.Select(service => (JsonNode)service)]),
                ["SyncedProxies"] = poll.SyncedProxies,
            },
            Names = services,
            IsComplete = !poll.HasHiddenInstances,
            Message = services.Length > 0 ? $"Ready: {string.Join(", ", services)}." : "Ready.",
        };
    }

    private static async Task WaitAsync(Invocation run, ReadinessPoll poll, TimeSpan timeout)
    {
        var time = run.Environment.Time;
        var began = time.GetTimestamp();
        using var deadline = new Deadline(timeout, time, run.Interrupt);
        var obstacle = "no server has responded";
        string? shown = null;
        try
        {
            while (await PollAsync(poll, time, deadline.Token) is { } found)
            {
                obstacle = found;
                var elapsed = time.GetElapsedTime(began);
                if (elapsed > Patience && obstacle != shown && run.Environment.IsErrorTerminal && !run.Settings.Quiet)
                {
                    shown = obstacle;
                    Renderer.WriteError(run.Environment.Error, $"Waiting: {obstacle}\n");
                }

                // The pause adds at most a quarter to the wait, and a long wait puts little load on the servers.
                var pause = TimeSpan.FromTicks(Math.Clamp(elapsed.Ticks / 4, ShortestPause.Ticks, LongestPause.Ticks));
                await Task.Delay(pause, time, deadline.Token);
            }
        }
        catch (OperationCanceledException) when (!run.Interrupt.IsCancellationRequested)
        {
            throw new CliException(CliExit.Timeout, $"not ready after {timeout.TotalSeconds:0.###} s: {obstacle}");
        }
    }

    /// <summary>A server that is down, starting or overloaded is one more thing to wait for. A refusal of the request is not.</summary>
    private static async Task<string?> PollAsync(ReadinessPoll poll, TimeProvider time, CancellationToken stop)
    {
        using var deadline = new Deadline(PollTimeout, time, stop);
        try
        {
            return await poll.FindObstacleAsync(deadline.Token);
        }
        catch (CliException e) when (e.Code == CliExit.Unreachable || e.Status is 429 or >= 500)
        {
            return e.Message;
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            return $"the server did not respond within {PollTimeout.TotalSeconds} s";
        }
    }

    private static string[] ReadServices(Invocation run)
    {
        var services = run.Value(Services) ?? [];
        foreach (var service in services)
        {
            if (QualifiedName.Check(service) is { } reason)
            {
                throw new CliException(CliExit.Usage, $"the service \"{TableView.Printable(service)}\" {reason}");
            }
        }

        return [.. services.Distinct()];
    }

    private static int ReadInstances(Invocation run, string[] services) => run.Value(Instances) switch
    {
        null => 1,
        < 1 => throw new CliException(CliExit.Usage, "--instances must be at least 1"),
        _ when services.Length == 0 => throw new CliException(CliExit.Usage, "--instances requires a service"),
        { } count => count,
    };
}
