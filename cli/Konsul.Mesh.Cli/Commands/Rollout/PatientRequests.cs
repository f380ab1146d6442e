using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Contracts.Errors;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Cli.Commands.Rollout;

/// <summary>The requests of a watch, which are repeated through elections and restarts of the servers.</summary>
internal sealed class PatientRequests(Invocation run, RolloutProgress progress)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxOutage = TimeSpan.FromMinutes(2);

    private readonly TimeProvider _time = run.Environment.Time;
    private bool _hasRetried;

    /// <summary>Whether the servers have shown that they can serve the watch. From then on, more errors count as passing ones.</summary>
    public bool IsStarted { get; set; }

    public Task PauseAsync() => Task.Delay(PollInterval, _time, run.Interrupt);

    public async Task<T> SendAsync<T>(Func<CancellationToken, Task<ApiResponse>> send, Func<ApiResponse, T> read)
    {
        long? firstFailure = null;
        while (true)
        {
            try
            {
                return read(await SendOnceAsync(send));
            }
            catch (CliException e) when (IsTransient(e) && (firstFailure is null || _time.GetElapsedTime(firstFailure.Value) < MaxOutage))
            {
                if (firstFailure is null)
                    progress.Say($"konsulctl: warning: {e.Message}; retrying for {MaxOutage.TotalMinutes} minutes");
                firstFailure ??= _time.GetTimestamp();
                _hasRetried = true;
            }

            await PauseAsync();
        }
    }

    /// <summary>Tells a user whose watch is cut short what becomes of the rollout.</summary>
    /// <param name="fate">The sentences that are added to the error.</param>
    public async Task<T> ExplainLossAsync<T>(string fate, Func<Task<T>> work)
    {
        try
        {
            return await work();
        }
        catch (OperationCanceledException) when (run.Interrupt.IsCancellationRequested)
        {
            throw new CliException(CliExit.Interrupted, $"interrupted\n{fate}");
        }
        catch (CliException e) when (IsStarted || _hasRetried)
        {
            throw new CliException(e.Status >= 500 ? CliExit.Unreachable : e.Code, $"{e.Message}\n{fate}");
        }
        finally
        {
            progress.EndLine();
        }
    }

    private async Task<ApiResponse> SendOnceAsync(Func<CancellationToken, Task<ApiResponse>> send)
    {
        using var deadline = new Deadline(run.Settings.Timeout, _time, run.Interrupt);
        try
        {
            return await send(deadline.Token);
        }
        catch (RequestCanceledException e) when (!run.Interrupt.IsCancellationRequested)
        {
            var server = e.Address.GetLeftPart(UriPartial.Authority);
            throw new CliException(CliExit.Timeout, $"request to {server} timed out after {DurationText.Format(run.Settings.Timeout)}");
        }
    }

    private bool IsTransient(CliException e) => e.Status switch
    {
        // Waiting does not finish an upgrade.
        503 when e.Error.Code == ApiErrorCode.FeatureUnavailable => IsStarted,

        // A server that is catching up may lack the rollout. At the start, 429 means that too many are running.
        404 or 429 => IsStarted,
        >= 500 => true,
        _ => e.Code is CliExit.Unreachable or CliExit.Timeout,
    };
}
