using System.Buffers.Binary;
using System.Net.Security;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Security.Authentication.ExtendedProtection;
using System.Security.Cryptography;
using Konsul.Mesh.Net;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Transport.Streams;

/// <summary>TLS over a stream. Unlike its base class, it can be shut down during a pending read, which then continues.</summary>
/// <remarks>
/// In .NET 10, <see cref="SslStream.ShutdownAsync"/> calls OpenSSL without the lock that reads and writes take. OpenSSL allows one thread
/// per connection, so a concurrent read corrupts memory and crashes the process. A pending read is therefore interrupted, and restarted
/// after the call.
/// </remarks>
public class TlsStream : SslStream
{
    private readonly RecordStream _records;
    private readonly Lock _lock = new();
    private CancellationTokenSource _interruption = new();
    private TaskCompletionSource<Task>? _shutdown;
    private bool _isReading;

    /// <summary>The base class holds no received bytes: it was given one record, and has returned all of its data.</summary>
    private bool _isDrained;

    /// <param name="inner">Owned.</param>
    public TlsStream(Stream inner, BufferBudget budget)
        : this(inner, new RecordStream(inner, budget))
    {
    }

    private TlsStream(Stream inner, RecordStream records)
        : base(records, leaveInnerStreamOpen: false) => (Transport, _records) = (inner, records);

    /// <summary>The connection that carries the records.</summary>
    public Stream Transport { get; }

    /// <summary>
    /// A hash of the client's Finished message (tls-unique, RFC 5929), which only the two ends of this connection know. To be called after
    /// the handshake and before the first read or write.
    /// </summary>
    /// <returns>Null outside Linux. macOS has no such binding, and for TLS 1.3 no standard defines what Windows would return.</returns>
    public UInt128? GetConnectionId()
    {
        using var binding = Platform.IsLinux ? TransportContext.GetChannelBinding(ChannelBindingKind.Unique) : null;
        if (binding is null)
        {
            return null;
        }

        var bytes = new byte[binding.Size];
        Marshal.Copy(binding.DangerousGetHandle(), bytes, 0, bytes.Length);
        return BinaryPrimitives.ReadUInt128BigEndian(SHA256.HashData(bytes.AsSpan(bytes.AsSpan().IndexOf("tls-unique:"u8))));
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_isDrained && !_records.HasUnread)
        {
            // Waiting here spares the base class two suspended methods per read, and a shutdown the interruption.
            _ = await Transport.ReadAsync(Memory<byte>.Empty, cancellationToken);
            await _records.FillAsync(cancellationToken);
        }

        _isDrained = false;
        using var registration = cancellationToken.UnsafeRegister(static s => ((TlsStream)s!).Interrupt(), this);
        while (true)
        {
            var interrupted = Begin();
            try
            {
                // A cancellation before Begin has interrupted nothing.
                cancellationToken.ThrowIfCancellationRequested();
                var count = await base.ReadAsync(buffer, interrupted);
                _isDrained = count > 0 && count < buffer.Length && _records.WasOneRecord;
                return count;
            }
            catch (OperationCanceledException) when (interrupted.IsCancellationRequested)
            {
                cancellationToken.ThrowIfCancellationRequested();
            }
            finally
            {
                End();
            }
        }
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    /// <summary>Sends the write's records together.</summary>
    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        _records.Gather(buffer.Length);
        var write = base.WriteAsync(buffer, cancellationToken);
        if (!write.IsCompletedSuccessfully)
        {
            return SendAfterAsync(write, cancellationToken);
        }

        _records.Gathers = false;
        return _records.SendAsync(cancellationToken);
    }

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    /// <summary>Sends close_notify. No write may be pending.</summary>
    public override Task ShutdownAsync()
    {
        TaskCompletionSource<Task> shutdown;
        lock (_lock)
        {
            if (!_isReading)
            {
                // All its OpenSSL calls finish before it returns the task.
                return base.ShutdownAsync();
            }

            shutdown = _shutdown ??= new TaskCompletionSource<Task>(TaskCreationOptions.RunContinuationsAsynchronously);
        }

        Interrupt();
        return shutdown.Task.Unwrap();
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    private async ValueTask SendAfterAsync(ValueTask write, CancellationToken cancellation)
    {
        try
        {
            await write;
        }
        finally
        {
            _records.Gathers = false;
        }

        await _records.SendAsync(cancellation);
    }

    private CancellationToken Begin()
    {
        lock (_lock)
        {
            if (_interruption.IsCancellationRequested)
            {
                _interruption = new CancellationTokenSource();
            }

            _isReading = true;
            return _interruption.Token;
        }
    }

    private void End()
    {
        lock (_lock)
        {
            _isReading = false;
            if (_shutdown is not { } shutdown)
            {
                return;
            }

            _shutdown = null;
            try
            {
                shutdown.SetResult(base.ShutdownAsync());
            }
            catch (Exception e)
            {
                // This is how SslStream reports a closed connection.
                shutdown.SetException(e);
            }
        }
    }

    private void Interrupt()
    {
        CancellationTokenSource interruption;
        lock (_lock)
        {
            interruption = _interruption;
        }

        interruption.Cancel();
    }
}
