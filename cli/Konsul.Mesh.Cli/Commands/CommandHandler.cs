using System.CommandLine;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Cli.Commands;

/// <summary>Runs a command with the global options applied, renders its result and maps errors to exit codes.</summary>
internal static class CommandHandler
{
    /// <summary>Sets the command's handler. The exit code is computed before anything is rendered.</summary>
    public static Command Runs(this Command command, CliEnvironment environment, Func<Invocation, Task<CommandResult>> work)
    {
        command.SetAction(async (parse, cancellation) =>
        {
            try
            {
                return await RunAsync(parse, environment, work, cancellation);
            }
            catch (CliException e)
            {
                Renderer.WriteError(environment.Error, $"konsulctl: {e.Message}\n");
                return e.Code;
            }
            catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
            {
                return CliExit.Interrupted;
            }
            catch (Exception e) when (e is not OperationCanceledException)
            {
                Renderer.WriteError(
                    environment.Error, $"konsulctl: internal error: {e.GetType().Name}: {e.Message.ReplaceLineEndings(" ")}\n");
                return CliExit.Internal;
            }
        });
        return command;
    }

    /// <summary>Adds an alias that existing scripts use.</summary>
    public static Command Called(this Command command, string alias)
    {
        command.Aliases.Add(alias);
        return command;
    }

    private static async Task<int> RunAsync(
        ParseResult parse, CliEnvironment environment, Func<Invocation, Task<CommandResult>> work, CancellationToken cancellation)
    {
        var settings = Settings.From(parse, environment);
        using var deadline = new Deadline(settings.Timeout, environment.Time, cancellation);
        void Progress() => deadline.CancelAfter(settings.Timeout);
        using var api = new HttpApi(settings.Addresses, settings, environment);
        CommandResult result;
        try
        {
            if (parse.GetValue(GlobalOptions.PrimaryDatacenter))
            {
                await api.UsePrimaryAsync(deadline.Token);
            }

            result = await work(new Invocation(parse, settings, environment, api, Progress, deadline.Token) { Interrupt = cancellation });
        }
        catch (OperationCanceledException e) when (!cancellation.IsCancellationRequested)
        {
            var server = (e as RequestCanceledException)?.Address ?? settings.Addresses[0];
            throw CliException.TimedOut(server, settings.Timeout);
        }

        if (result.Code == CliExit.Ok && api.LastWriteHadNoRoute)
        {
            throw new CliException(CliExit.Failed, "the server has no route for this change; check that --address points to the HTTP API");
        }

        Renderer.Write(result, settings, environment);
        if (result.Message is { } message && (!settings.Quiet || result.Code != CliExit.Ok))
        {
            Renderer.WriteMessage(environment.Error, message + "\n");
        }

        // Also with --quiet, since nothing in the data shows it.
        if (api.HasOnlyReadAPart && !result.IsComplete)
        {
            Renderer.WriteError(environment.Error, "konsulctl: warning: this result leaves out what the token may not read\n");
        }

        return result.Code;
    }
}
