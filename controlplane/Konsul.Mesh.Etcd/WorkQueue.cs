using System.Diagnostics.CodeAnalysis;
using System.Threading.Channels;
using Konsul.Mesh.Log;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Etcd;

/// <summary>The owner loop's queue, and the background tasks that post their results to it.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The token source has no timer, and calls may use it after the log stops.")]
internal sealed class WorkQueue
{
    private readonly Channel<Action> _mailbox = Channel.CreateUnbounded<Action>(new UnboundedChannelOptions { SingleReader = true });
    private readonly CancellationTokenSource _stop = new();
    private readonly List<Task> _running = [];
    private LogStoppedException? _failure;

    public ChannelReader<Action> Reader => _mailbox.Reader;

    public CancellationToken Stopping => _stop.Token;

    /// <summary>Null while the log runs.</summary>
    public LogStoppedException? Failure => Volatile.Read(ref _failure);

    public static LogStoppedException Stopped(Exception e) =>
        e as LogStoppedException ?? new LogStoppedException($"The etcd log stopped; restart the server: {e.Message}", e);

    public LogStoppedException Ended() => Volatile.Read(ref _failure) ?? new LogStoppedException("The log is closed.");

    /// <returns>False after <see cref="Complete"/>.</returns>
    public bool Post(Action work) => _mailbox.Writer.TryWrite(work);

    public void Complete() => _mailbox.Writer.TryComplete();

    /// <summary>Starts a task that runs until <see cref="StopAsync"/>.</summary>
    public void Start(Func<CancellationToken, Task> run) => _running.Add(Task.Run(() => GuardAsync(run)));

    public async Task StopAsync(LogStoppedException? failure, ILogger logger)
    {
        Volatile.Write(ref _failure, failure ?? new LogStoppedException("The log is closed."));
        if (failure is not null)
        {
            logger.LogCritical("{Message}", failure.Message);
        }

        await _stop.CancelAsync();
        await Task.WhenAll(_running).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Runs a call in the background and posts its result or exception to the loop.</summary>
    public void RunInBackground<T>(Func<Task<T>> call, Action<T> ended)
    {
        _ = Run();
        async Task Run()
        {
            try
            {
                var result = await call();
                Post(() => ended(result));
            }
            catch (Exception) when (_stop.IsCancellationRequested)
            {
                // The log is stopping, which already fails all waiters.
            }
            catch (Exception e)
            {
                Post(() => throw Stopped(e));
            }
        }
    }

    /// <summary>Stops the log if a background task fails; it would otherwise appear healthy.</summary>
    private async Task GuardAsync(Func<CancellationToken, Task> run)
    {
        try
        {
            await run(_stop.Token);
        }
        catch (Exception e) when (!_stop.IsCancellationRequested)
        {
            Post(() => throw Stopped(e));
        }
    }
}
