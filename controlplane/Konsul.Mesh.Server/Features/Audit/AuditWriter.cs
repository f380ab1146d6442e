using System.Buffers;
using System.Globalization;
using System.Text;
using Konsul.Mesh.Telemetry.Metrics;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Audit;

/// <summary>
/// Writes audit records in batches on a thread of its own. An ordinary request pays for one copy and never waits for the disk; a
/// sensitive one waits for its batch.
/// </summary>
internal sealed class AuditWriter : IAsyncDisposable
{
    private const int BatchBytes = 128 * 1024;

    /// <summary>Beyond this backlog, records are dropped.</summary>
    private const int MaxBacklogBytes = 16 * 1024 * 1024;

    private const int BatchDelayMilliseconds = 50;
    private const int RetryDelayMilliseconds = 2000;
    private const long NotWriting = long.MinValue;

    private static readonly TimeSpan WriteTimeout = TimeSpan.FromSeconds(5);

    private readonly object _lock = new();
    private readonly TaskCompletionSource _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly AuditFile _file;
    private readonly CounterFamily _records;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private Batch _next = new();
    private bool _stopping;

    /// <summary>Records dropped since the last drop notice in the file.</summary>
    private long _dropped;
    private string? _failure;
    private long _writeStartedAt = NotWriting;

    public AuditWriter(AuditFile file, MetricRegistry metrics, TimeProvider time, ILogger<AuditWriter> log)
    {
        (_file, _time, _log) = (file, time, log);
        _records = new AuditMetrics(metrics).Records;
        _records.With("written").Inc(0);
        _records.With("dropped").Inc(0);
        new Thread(Run) { IsBackground = true, Name = "Audit log" }.UnsafeStart();
    }

    /// <summary>Whether the last attempt to write failed.</summary>
    public bool IsFailing => Volatile.Read(ref _failure) is not null;

    /// <summary>Why records do not reach the file; null if they do. A write that hangs has not failed yet, but counts here.</summary>
    public string? Problem
    {
        get
        {
            var startedAt = Volatile.Read(ref _writeStartedAt);
            var hangs = startedAt != NotWriting && _time.GetElapsedTime(startedAt) > WriteTimeout;
            return hangs ? "the disk does not respond" : Volatile.Read(ref _failure);
        }
    }

    public void Enqueue(ReadOnlySpan<byte> line) => Add(line, waits: false);

    /// <summary>Writes the line, after all that were enqueued before it.</summary>
    /// <returns>False if it could not be written in time.</returns>
    public Task<bool> TryWriteAsync(ReadOnlySpan<byte> line) => WaitAsync(Add(line, waits: true));

    public async ValueTask DisposeAsync()
    {
        lock (_lock)
        {
            _stopping = true;
            Monitor.Pulse(_lock);
        }

        await _stopped.Task.WaitAsync(WriteTimeout, _time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task<bool> WaitAsync(Task<bool>? written)
    {
        try
        {
            return written is not null && await written.WaitAsync(WriteTimeout, _time);
        }
        catch (TimeoutException)
        {
            Fail("a write timed out");
            return false;
        }
    }

    private Task<bool>? Add(ReadOnlySpan<byte> line, bool waits)
    {
        lock (_lock)
        {
            if (!_stopping && _next.Lines.WrittenCount < MaxBacklogBytes)
            {
                _next.Lines.Write(line);
                if (waits)
                    _next.Written ??= new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
                if (++_next.Count == 1 || _next.IsDue)
                    Monitor.Pulse(_lock);
                return _next.Written?.Task;
            }
        }

        Drop(1, _stopping ? "the server is stopping" : "the disk is too slow");
        return null;
    }

    private void Run()
    {
        var batch = new Batch();
        while (true)
        {
            lock (_lock)
            {
                // After a failure an empty batch is tried, so that a server without requests also notices its recovery.
                var isRetryDue = false;
                while (_next.Count == 0 && !_stopping && !isRetryDue)
                    isRetryDue = !Monitor.Wait(_lock, RetryDelayMilliseconds) && IsFailing;
                if (_next.Count == 0 && _stopping)
                    break;
                if (!_next.IsDue && !_stopping)
                    Monitor.Wait(_lock, BatchDelayMilliseconds);
                (batch, _next) = (_next, batch);
            }

            Volatile.Write(ref _writeStartedAt, _time.GetTimestamp());
            var written = TryWrite(batch);
            Volatile.Write(ref _writeStartedAt, NotWriting);
            batch.Written?.SetResult(written);
            batch = batch.Reset();
        }

        _stopped.SetResult();
    }

    private bool TryWrite(Batch batch)
    {
        try
        {
            var dropped = Interlocked.Read(ref _dropped);
            _file.Append(dropped == 0 ? batch.Lines.WrittenSpan : [.. Gap(dropped), .. batch.Lines.WrittenSpan]);
            Interlocked.Add(ref _dropped, -dropped);
            _records.With("written").Inc(batch.Count);
            if (Interlocked.Exchange(ref _failure, null) is not null)
                _log.LogInformation("The audit log is writable again; {Count} records were dropped", dropped);
            return true;
        }
        catch (Exception e) when (AuditFile.IsFailure(e))
        {
            Drop(batch.Count, e.Message);
            return false;
        }
    }

    private byte[] Gap(long dropped) => Encoding.UTF8.GetBytes(string.Create(
        CultureInfo.InvariantCulture, $$"""{"time":"{{_time.GetUtcNow().UtcDateTime:O}}","dropped":{{dropped}}}{{'\n'}}"""));

    private void Drop(int count, string reason)
    {
        Interlocked.Add(ref _dropped, count);
        _records.With("dropped").Inc(count);
        Fail(reason);
    }

    private void Fail(string reason)
    {
        if (Interlocked.Exchange(ref _failure, reason) is null)
        {
            _log.LogError(
                "Cannot write the audit log {File}: {Reason}. Refusing secret and ACL requests and dropping other records",
                _file.FullName, reason);
        }
    }

    private sealed class Batch
    {
        public ArrayBufferWriter<byte> Lines { get; } = new();

        public int Count { get; set; }

        /// <summary>Null unless a request waits for the batch.</summary>
        public TaskCompletionSource<bool>? Written { get; set; }

        public bool IsDue => Written is not null || Lines.WrittenCount >= BatchBytes;

        /// <summary>An empty batch. A buffer that grew with a backlog is not kept.</summary>
        public Batch Reset()
        {
            Lines.ResetWrittenCount();
            (Count, Written) = (0, null);
            return Lines.Capacity > 8 * BatchBytes ? new Batch() : this;
        }
    }
}
