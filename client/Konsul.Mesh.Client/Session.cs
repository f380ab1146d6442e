using System.Text.Json;
using Konsul.Mesh.Net;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Client;

/// <summary>A session that renews itself until it is lost or disposed.</summary>
internal sealed class Session : IAsyncDisposable
{
    private readonly HttpApi _api;
    private readonly TimeSpan _ttl;
    private readonly CancellationTokenSource _lost;
    private readonly Task _renewing;

    private Session(HttpApi api, string id, TimeSpan ttl, long requested)
    {
        (_api, Id, _ttl) = (api, Uri.EscapeDataString(id), ttl);
        _lost = new CancellationTokenSource(Remaining(ttl, requested), api.Time);
        _renewing = RenewAsync(requested);
    }

    public string Id { get; }

    /// <summary>Cancelled at the latest one TTL after the last successful renewal was sent, however long its response took.</summary>
    public CancellationToken Lost => _lost.Token;

    public static async Task<Session> CreateAsync(HttpApi api, string name, LeaderElectionOptions options, CancellationToken cancellation)
    {
        // No checks: a failing one would end the session before the TTL, and a leader that is cut off would not know.
        var body = $$"""
            {"Name": "{{JsonEncodedText.Encode(name)}}", "Behavior": "release", "NodeChecks": [],
             "TTL": "{{Milliseconds(options.SessionTtl)}}", "LockDelay": "{{Milliseconds(options.LockDelay)}}"}
            """;
        var requested = api.Time.GetTimestamp();
        var response = await api.PutAsync(new("/v1/session/create"), body, cancellation).ConfigureAwait(false);
        return new Session(api, response.Read(session => session.GetProperty("ID").ToString()), options.SessionTtl, requested);
    }

    public async ValueTask DisposeAsync()
    {
        await _lost.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _renewing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _lost.Dispose();
    }

    private static string Milliseconds(TimeSpan span) => $"{(long)Math.Ceiling(span.TotalMilliseconds)}ms";

    private TimeSpan Remaining(TimeSpan span, long since) => new(Math.Max(0, (span - _api.Time.GetElapsedTime(since)).Ticks));

    private async Task RenewAsync(long renewed)
    {
        var backoff = new Backoff(_api.Time, _api.Log, "Renewing the session");
        try
        {
            while (true)
            {
                await Task.Delay(Remaining(_ttl / 3, renewed), _api.Time, Lost).ConfigureAwait(false);
                var requested = _api.Time.GetTimestamp();
                try
                {
                    if (!await TryRenewAsync().ConfigureAwait(false))
                        return;
                    renewed = requested;
                    _lost.CancelAfter(Remaining(_ttl, renewed));
                    backoff.Reset();
                }
                catch (KonsulException e) when (e.IsTransient)
                {
                    await backoff.PauseAsync(e, Lost).ConfigureAwait(false);
                }
            }
        }
        catch (KonsulException e)
        {
            _api.Log.LogWarning("Renewing the session was refused: {Reason}", e.Message);
        }
        finally
        {
            await _lost.CancelAsync().ConfigureAwait(false);
        }
    }

    /// <summary>One request that hangs must leave time for another.</summary>
    private async Task<bool> TryRenewAsync()
    {
        using var deadline = new Deadline(_ttl / 3, _api.Time, Lost);
        try
        {
            return (await _api.PutAsync(new($"/v1/session/renew/{Id}"), "", deadline.Token).ConfigureAwait(false)).IsFound;
        }
        catch (OperationCanceledException e) when (!Lost.IsCancellationRequested)
        {
            throw new KonsulException("No response within a third of the session's TTL.", null, e);
        }
    }
}
