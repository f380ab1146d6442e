using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Telemetry.Conditions;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Scheduling;

/// <summary>Runs an action repeatedly until disposed. It continues after a failure, which it logs once, and reports if it lasts.</summary>
/// <param name="what">Describes the action in failure logs.</param>
/// <param name="round">Must end when it is cancelled.</param>
/// <param name="pause">The longest delay between runs. After a failure the delay is at least one second.</param>
internal sealed class PeriodicTask(string what, Func<CancellationToken, Task> round, TimeSpan pause, TimeProvider time, ILogger log) : IAsyncDisposable
{
    private static readonly TimeSpan AfterFailure = TimeSpan.FromSeconds(1);
    private readonly CancellationTokenSource _stopping = new();
    private readonly Condition _failing = new(log, "background-job", Condition.RemoveCause);
    private Task _loop = Task.CompletedTask;
    private string _lastLogged = "";

    public void Start() => _loop = Task.Run(RunAsync);

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _loop;
        _failing.Clear();
        _stopping.Dispose();
    }

    private async Task RunAsync()
    {
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                await round(_stopping.Token);
                _lastLogged = "";
                _failing.Clear();
            }
            catch (Exception e)
            {
                _failing.Fail($"{what}: {e.Message}");
                LogFailure(e);
            }

            var delay = _lastLogged.Length == 0 ? time.UntilNextRound(pause)
                : pause < AfterFailure ? AfterFailure
                : pause;
            await Task.Delay(delay, time, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private void LogFailure(Exception e)
    {
        if (_stopping.IsCancellationRequested || _lastLogged == e.Message)
            return;
        _lastLogged = e.Message;
        if (e is ApiException or DecodeException or HttpRequestException or IOException or InvalidDataException or OperationCanceledException)
            log.LogWarning("{What}, retrying: {Reason}", what, e.Message);
        else
            log.LogError(e, "{What}, retrying", what);
    }
}
