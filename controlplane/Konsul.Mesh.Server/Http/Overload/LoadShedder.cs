using System.Net;
using Konsul.Mesh.Net;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Http.Overload;

/// <summary>
/// Holds new work back while the server is short of CPU, so that open streams, keepalives, writes and operators stay served. TLS handshakes
/// always take turns. Reads do so while the thread pool has a standing queue, and new discovery streams are then told to return later.
/// Thread-safe.
/// </summary>
internal sealed class LoadShedder(PoolAccess pool, SheddingRecord record, TimeProvider time, ILogger<LoadShedder> log)
{
    /// <summary>A read that has had no turn for this long is refused.</summary>
    public static readonly TimeSpan MaxReadWait = TimeSpan.FromSeconds(5);

    private const int MinHandshakeTurns = 4;
    private const int MinReadTurns = 16;

    private readonly PoolDelay _delay = new(pool.ScheduleProbe, time);
    private readonly TurnQueue _handshakes = new(MinHandshakeTurns, TurnOrder.NewestFirst, pool.ScheduleTurn, time);
    private readonly TurnQueue _reads = new(MinReadTurns, TurnOrder.OldestFirst, pool.ScheduleTurn, time);

    public SheddingRecord Record => record;

    public bool IsOverloaded() => _delay.IsStanding();

    /// <summary>Turns end the pool's standing queue but not its cause, so reads keep taking them until none waits.</summary>
    public bool ReadsTakeTurns() => IsOverloaded() || _reads.Waiting > 0;

    /// <summary>Call it once the ClientHello is complete. The turn covers the key exchange and the signature.</summary>
    public async Task WaitForHandshakeAsync(IPAddress? client, CancellationToken cancellationToken)
    {
        var started = time.GetTimestamp();
        await _handshakes.WaitAsync(client ?? IPAddress.None, cancellationToken);
        if (time.GetElapsedTime(started) > PoolDelay.Limit)
            Note(ShedWork.Handshake, isRefused: false);
    }

    /// <returns>False if the read is to be refused.</returns>
    public async Task<bool> WaitForReadAsync(IPAddress? client, CancellationToken aborted)
    {
        var started = time.GetTimestamp();
        using var deadline = new Deadline(MaxReadWait, time, aborted);
        var turn = _reads.WaitAsync(client ?? IPAddress.None, deadline.Token);
        await turn.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (time.GetElapsedTime(started) > PoolDelay.Limit)
            Note(ShedWork.Read, isRefused: turn.IsCanceled);
        return !turn.IsCanceled;
    }

    public void NoteRefusedStream() => Note(ShedWork.Stream, isRefused: true);

    private void Note(ShedWork work, bool isRefused)
    {
        if (!record.Add(work, isRefused))
            return;
        var longer = _reads.Waiting >= _handshakes.Waiting ? _reads : _handshakes;
        log.LogWarning(
            "The server is short of CPU and sheds load: {Reads} reads and {Handshakes} TLS handshakes wait (busiest client: {Client})",
            _reads.Waiting, _handshakes.Waiting, longer.FindBusiestClient()?.ToString() ?? "none");
    }
}
