using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Client;

/// <summary>One candidate for the lock on a key. Each term has its own session.</summary>
internal sealed class LeaderElection(HttpApi api, string key, LeaderElectionOptions options)
{
    private static readonly TimeSpan LockDelayPoll = TimeSpan.FromSeconds(1);

    private readonly ApiRequest _key = ApiRequest.ForKey(key);
    private readonly Backoff _backoff = new(api.Time, api.Log, $"The election for {key}");

    public async Task RunAsync(Func<ulong, CancellationToken, Task> lead, CancellationToken stop)
    {
        string? unreleased = null;
        try
        {
            while (true)
            {
                // The previous session may have survived an outage, and would block every candidate until it expires.
                if (unreleased is { } previous)
                    await RetryAsync(() => ReleaseAsync(previous, stop), stop).ConfigureAwait(false);
                unreleased = null;
                var session = await RetryAsync(() => Session.CreateAsync(api, $"Leader of {key}", options, stop), stop)
                    .ConfigureAwait(false);
                unreleased = session.Id;
                await using (session.ConfigureAwait(false))
                {
                    if (await RunTermAsync(session, lead, stop).ConfigureAwait(false))
                        return;
                }

                stop.ThrowIfCancellationRequested();
            }
        }
        finally
        {
            if (unreleased is not null)
                await TryReleaseAsync(unreleased).ConfigureAwait(false);
        }
    }

    /// <returns>Whether the work ended by itself.</returns>
    private async Task<bool> RunTermAsync(Session session, Func<ulong, CancellationToken, Task> lead, CancellationToken stop)
    {
        using var term = CancellationTokenSource.CreateLinkedTokenSource(session.Lost, stop);
        var watching = Task.CompletedTask;
        try
        {
            var fence = await RetryAsync(() => AcquireAsync(session.Id, term.Token), term.Token).ConfigureAwait(false);
            watching = CancelWhenLostAsync(session.Id, term);
            term.Token.ThrowIfCancellationRequested();
            api.Log.LogInformation("Leading {Key} with the fence {Fence}", key, fence);
            await lead(fence, term.Token).ConfigureAwait(false);
            return !term.IsCancellationRequested;
        }
        catch (OperationCanceledException) when (term.IsCancellationRequested)
        {
            return false;
        }
        finally
        {
            if (term.IsCancellationRequested && !stop.IsCancellationRequested)
                api.Log.LogWarning("Lost the lock or the session for {Key}", key);
            await term.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <returns>The key's ModifyIndex. Unlike LockIndex, it does not start again when the key is deleted.</returns>
    private async Task<ulong> AcquireAsync(string session, CancellationToken cancellation)
    {
        while (true)
        {
            var changes = new BlockingQuery(api, _key.With("consistent"));
            while (await ReadAsync(changes, cancellation).ConfigureAwait(false) is { Session: { } holder } entry)
            {
                if (holder == session)
                    return entry.ModifyIndex;
            }

            // No watch reports the end of a lock delay.
            var response = await api.PutAsync(_key.With($"acquire={session}"), options.Value, cancellation).ConfigureAwait(false);
            if (!response.Read(acquired => acquired.GetBoolean()))
                await Task.Delay(LockDelayPoll, api.Time, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>While Konsul is unreachable, the session's deadline ends the term instead.</summary>
    private async Task CancelWhenLostAsync(string session, CancellationTokenSource term)
    {
        var changes = new BlockingQuery(api, _key.With("consistent"));
        try
        {
            KvEntry? entry;
            do
                entry = await RetryAsync(() => ReadAsync(changes, term.Token), term.Token).ConfigureAwait(false);
            while (entry?.Session == session);
        }
        finally
        {
            await term.CancelAsync().ConfigureAwait(false);
        }
    }

    private static async Task<KvEntry?> ReadAsync(BlockingQuery changes, CancellationToken cancellation)
    {
        var response = await changes.NextAsync(cancellation).ConfigureAwait(false);
        return response.IsStale
            ? throw new KonsulException("A consistent read was answered with stale data.")
            : KvEntry.ListOf(response).FirstOrDefault();
    }

    /// <summary>Releases first, because destroying a session that holds the lock starts the lock delay.</summary>
    private async Task<ApiResponse> ReleaseAsync(string session, CancellationToken cancellation)
    {
        await api.PutAsync(_key.With($"release={session}"), "", cancellation).ConfigureAwait(false);
        return await api.PutAsync(new($"/v1/session/destroy/{session}"), "", cancellation).ConfigureAwait(false);
    }

    private async Task TryReleaseAsync(string session)
    {
        try
        {
            await ReleaseAsync(session, CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception e) when (e is KonsulException or ObjectDisposedException)
        {
            api.Log.LogWarning("The session for {Key} is left to expire: {Reason}", key, e.Message);
        }
    }

    private async Task<T> RetryAsync<T>(Func<Task<T>> attempt, CancellationToken cancellation)
    {
        _backoff.Reset();
        while (true)
        {
            try
            {
                return await attempt().ConfigureAwait(false);
            }
            catch (KonsulException e) when (e.IsTransient)
            {
                await _backoff.PauseAsync(e, cancellation).ConfigureAwait(false);
            }
        }
    }
}
