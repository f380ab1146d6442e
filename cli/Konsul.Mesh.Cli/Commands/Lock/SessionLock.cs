using System.Globalization;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Cli.Commands.Lock;

/// <summary>
/// A KV lock held by a dedicated session. It counts as lost one TTL after the last successful renewal was sent, while the servers keep
/// the session for twice as long. The key is watched to detect other losses immediately.
/// </summary>
internal sealed class SessionLock(Invocation run, string key, string value, TimeSpan ttl, TimeSpan lockDelay) : IDisposable
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(500);

    private readonly TimeProvider _time = run.Environment.Time;
    private readonly CancellationTokenSource _lost = new(Timeout.InfiniteTimeSpan, run.Environment.Time);
    private Task _renewing = Task.CompletedTask;
    private string _session = "";

    private string Path => $"/v1/kv/{ApiPath.Key(key)}";

    /// <summary>A fencing token that increases with each holder; 0 until the lock is acquired.</summary>
    public ulong Fence { get; private set; }

    /// <summary>Takes the lock, waiting for it as long as need be.</summary>
    public async Task AcquireAsync(CancellationToken cancellation)
    {
        // No checks: a failing one would end the session before its TTL, and a holder that is cut off would not know.
        var session = new JsonObject
        {
            ["Name"] = $"konsulctl lock {key}",
            ["TTL"] = Text(ttl),
            ["LockDelay"] = Text(lockDelay),
            ["Behavior"] = "release",
            ["NodeChecks"] = new JsonArray(),
        };
        var sent = _time.GetTimestamp();
        _session = (await run.Api.PutAsync("/v1/session/create", session, cancellation)).Object().Text("ID");
        _renewing = RenewAsync(sent);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _lost.Token);
        try
        {
            while (!await TryAsync(stop.Token))
            {
                await UntilFreeAsync(stop.Token);
            }
        }
        catch (OperationCanceledException) when (_lost.IsCancellationRequested)
        {
            await _renewing;
        }

        if (_lost.IsCancellationRequested)
        {
            throw new CliException(CliExit.Failed, "the session was invalidated while waiting for the lock");
        }
    }

    /// <summary>Returns when the lock is lost, or on cancellation. Failed requests are retried for as long as the session lasts.</summary>
    public async Task KeepAsync(CancellationToken cancellation)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _lost.Token);
        try
        {
            var index = 0UL;
            while (await SessionOfAsync(index, stop.Token) is { } now && now.Holder == _session)
            {
                index = now.Index;
            }
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // A token that may no longer renew the session is reported as such.
            if (_lost.IsCancellationRequested)
            {
                await _renewing;
            }
        }
    }

    /// <summary>Releases the lock without a lock-delay and destroys the session, even after cancellation.</summary>
    public async Task ReleaseAsync()
    {
        if (_session.Length == 0)
        {
            return;
        }

        await _lost.CancelAsync();
        await _renewing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        using var deadline = new CancellationTokenSource(run.Settings.Timeout, _time);
        try
        {
            await run.Api.PutAsync($"{Path}?release={_session}", deadline.Token);
            await run.Api.PutAsync($"/v1/session/destroy/{_session}", deadline.Token);
        }
        catch (Exception e) when (e is CliException or OperationCanceledException)
        {
            // The session's TTL frees it.
        }
    }

    public void Dispose() => _lost.Dispose();

    private static string Text(TimeSpan span) => string.Create(CultureInfo.InvariantCulture, $"{span.TotalSeconds:0.###}s");

    private async Task<bool> TryAsync(CancellationToken cancellation)
    {
        using var deadline = new Deadline(run.Settings.Timeout, _time, cancellation);
        var acquired = await run.Api.PutAsync($"{Path}?acquire={_session}", System.Text.Encoding.UTF8.GetBytes(value), deadline.Token);
        if (acquired.Text != "true")
        {
            return false;
        }

        var response = await run.Api.GetAsync($"{Path}?consistent", deadline.Token);
        Fence = response.IsFound && ulong.TryParse((response.Array() is [{ } pair, ..] ? pair : null).Text("LockIndex"), out var fence)
            ? fence
            : 0;
        return true;
    }

    /// <summary>Blocks until a held key changes. If it is already free, pauses instead: no watch reports the end of a lock-delay.</summary>
    private async Task UntilFreeAsync(CancellationToken cancellation)
    {
        if (await SessionOfAsync(0, cancellation) is not { } now || now.Holder.Length == 0)
        {
            await Task.Delay(RetryInterval, _time, cancellation);
            return;
        }

        await SessionOfAsync(now.Index, cancellation);
    }

    private async Task<(string Holder, ulong Index)?> SessionOfAsync(ulong index, CancellationToken cancellation)
    {
        var wait = run.Settings.Timeout / 2;
        var target = string.Create(CultureInfo.InvariantCulture, $"{Path}?consistent&index={index}&wait={wait.TotalMilliseconds:0}ms");
        var response = await RetryAsync(attempt => run.Api.GetAsync(target, attempt), run.Settings.Timeout, cancellation);
        return response.IsFound && response.Array() is [{ } pair, ..] && ulong.TryParse(pair.Text("ModifyIndex"), out var modified)
            ? (pair.Text("Session"), modified)
            : null;
    }

    /// <summary>Renews three times per TTL, until the session is lost or released.</summary>
    private async Task RenewAsync(long sent)
    {
        // While the session lasts, its TTL and not --timeout limits the wait for the servers.
        await using var progress = _time.CreateTimer(_ => run.Progress(), null, TimeSpan.Zero, run.Settings.Timeout / 4);
        try
        {
            do
            {
                _lost.CancelAfter(Remaining(ttl));
                await Task.Delay(Remaining(ttl / 3), _time, _lost.Token);
            }
            while ((await RetryAsync(SendAsync, ttl * 0.4, _lost.Token)).IsFound);
        }
        catch (OperationCanceledException) when (_lost.IsCancellationRequested)
        {
            // Expired or released.
        }
        finally
        {
            _ = _lost.CancelAsync();
        }

        TimeSpan Remaining(TimeSpan span) => new(Math.Max(0, (span - _time.GetElapsedTime(sent)).Ticks));

        Task<ApiResponse> SendAsync(CancellationToken attempt)
        {
            sent = _time.GetTimestamp();
            return run.Api.PutAsync($"/v1/session/renew/{_session}", attempt);
        }
    }

    private async Task<T> RetryAsync<T>(Func<CancellationToken, Task<T>> send, TimeSpan attemptTimeout, CancellationToken cancellation)
    {
        while (true)
        {
            using var deadline = new Deadline(attemptTimeout, _time, cancellation);
            try
            {
                return await send(deadline.Token);
            }
            catch (Exception e) when (e is OperationCanceledException or CliException { Code: CliExit.Unreachable or CliExit.Failed })
            {
                await Task.Delay(RetryInterval, _time, cancellation);
            }
        }
    }
}
