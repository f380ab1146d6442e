using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Transport.Sockets;

/// <summary>
/// Reads a relayed socket on its event loop. It takes a buffer only for the system call itself, so it needs no zero-byte read first.
/// Between two plain sockets it keeps both on one loop, and splices while the chunks are large.
/// </summary>
[SuppressMessage("Interoperability", "CA1416", Justification = "It needs an event loop, which only Linux can create.")]
public sealed class SocketRelayReader : IRelayReader
{
    private readonly LoopStream _source;
    private readonly LoopStream? _destination;
    private readonly int _number;
    private readonly Receive _receive;
    private SpliceOut? _spliceOut;
    private ReadOnlyMemory<byte> _prefix;

    /// <param name="source">Nothing else may read it from now on.</param>
    /// <param name="destination">Where the chunks go, if that is a plain socket too.</param>
    /// <param name="isClient">Whether the source is the relay's client, whose number decides the loop of both.</param>
    /// <param name="maySplice">False to keep chunks within <see cref="IRelayReader.MaxCopiedChunk"/>.</param>
    /// <param name="prefix">Bytes that were already read from the source; they are the first chunk.</param>
    public SocketRelayReader(LoopStream source, LoopStream? destination, bool isClient, bool maySplice, ReadOnlyMemory<byte> prefix)
    {
        ArgumentNullException.ThrowIfNull(source);
        (_source, _destination) = (source, destination);
        _prefix = prefix;
        _number = destination is null ? 0 : (isClient ? source : destination).Number;
        var splices = maySplice && source.RemoteEndPoint is IPEndPoint && destination?.RemoteEndPoint is IPEndPoint;
        source.RelayInput = _receive = new Receive(source, splices) { StaysOnLoop = true };
        if (source.IsClosed)
        {
            _receive.Close();
        }
        else if (!source.IsWatched)
        {
            _receive.AssumeEmpty();
        }
    }

    public ReadOnlySpan<byte> Chunk => _receive.Bytes.Span;

    /// <summary>Whether the current chunk is in a pipe.</summary>
    internal bool IsSpliced => _receive.Pipe is not null;

    public ValueTask<int> ReadAsync(CancellationToken cancellation)
    {
        _receive.Release();
        if (!_prefix.IsEmpty)
        {
            (_receive.Bytes, _prefix) = (_prefix, default);
            return new ValueTask<int>(_receive.Bytes.Length);
        }

        return _destination is not null && _source.Loop.All.For(_number) is var loop
            && (_source.Loop != loop || _destination.Loop != loop || !loop.IsCurrent)
                ? MoveAndReadAsync(loop, cancellation)
                : _receive.ReceiveAsync(cancellation);
    }

    public ValueTask WriteToAsync(Stream destination, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(destination);
        if (_receive.Pipe is not { } pipe)
        {
            return destination.WriteAsync(_receive.Bytes, cancellation);
        }

        if (_spliceOut is null)
        {
            _destination!.RelayOutput = _spliceOut = new SpliceOut(_destination) { StaysOnLoop = true };
            ObjectDisposedException.ThrowIf(_destination.IsClosed, _destination);
        }

        return _spliceOut.DrainAsync(pipe, cancellation);
    }

    /// <summary>No read or write may be pending.</summary>
    public void Dispose() => _receive.Release();

    private static IOException Failure(string verb, SocketError error)
    {
        var inner = new SocketException((int)error);
        return new IOException($"Unable to {verb} the connection: {inner.Message}.", inner);
    }

    private async ValueTask<int> MoveAndReadAsync(EventLoop loop, CancellationToken cancellation)
    {
        _source.MoveTo(loop);
        _destination!.MoveTo(loop);
        await new LoopSwitch(loop);
        return await _receive.ReceiveAsync(cancellation);
    }

    private sealed class Receive(LoopStream source, bool maySplice) : LoopOperation
    {
        /// <summary>Small chunks in a row that end splicing. A bulk transfer has single ones, such as the tail of each write.</summary>
        private const int MaxSmallChunks = 4;

        private IMemoryOwner<byte>? _block;
        private int _lastCount;
        private int _splicesLeft;
        private bool _hasJustSpliced;

        public ReadOnlyMemory<byte> Bytes { get; set; }

        public SplicePipe? Pipe { get; private set; }

        /// <summary>Splicing takes more system calls and cannot be batched, so it pays only for large chunks.</summary>
        private bool Splices => maySplice && _splicesLeft > 0 && !source.Budget.SavesMemory;

        private int Size => Math.Min(
            _lastCount >= BlockPool.LargeBlock ? IRelayReader.MaxCopiedChunk : BlockPool.LargeBlock,
            _block?.Memory.Length ?? source.Budget.ChunkSize);

        public ValueTask<int> ReceiveAsync(CancellationToken cancellation) =>
            !TryFinish(cancellation, out var count) ? new ValueTask<int>(this, Token)
            : count >= 0 ? new ValueTask<int>(count)
            : ValueTask.FromException<int>(FailureOf(count));

        public void AssumeEmpty()
        {
            MarkAttempt();
            MarkExhausted();
        }

        public void Release()
        {
            _block?.Dispose();
            Pipe?.Return();
            (_block, Pipe, Bytes) = (null, null, default);
        }

        public override SocketCall? Describe() => Splices ? null : new SocketCall(source.Handle, Buffer(), IsSend: false);

        protected override int Attempt()
        {
            if (Splices && (Pipe = SplicePipe.TryRent()) is { } pipe)
            {
                // A short splice may only mean that the pipe has no free slot, so it does not show that the socket is empty.
                var count = pipe.Fill(source.Handle);
                source.Buffers?.OnTransferred(count);
                var mayBeEmpty = _hasJustSpliced && !source.HasInputEnded;
                _hasJustSpliced = count > 0;
                if (count is not (0 or -Libc.Again))
                {
                    return Record(count);
                }

                Release();
                if (count == -Libc.Again && mayBeEmpty)
                {
                    return count;
                }

                // splice(2) stops at TCP urgent data with the same results. recv(2) gets past it.
            }

            return HandleResult(Libc.Receive(source.Handle, Buffer().Span));
        }

        protected override int HandleResult(int count)
        {
            if (count <= 0)
            {
                Release();
                return count;
            }

            if (count < Size && !source.HasInputEnded)
            {
                MarkExhausted();
            }

            source.Buffers?.OnTransferred(count);
            Bytes = _block!.Memory[..count];
            return Record(count);
        }

        protected override void WaitsForReadiness() => source.Watch(Readiness.Input);

        protected override Exception Failure(SocketError error) => SocketRelayReader.Failure("read from", error);

        private int Record(int count)
        {
            _splicesLeft = count >= IRelayReader.MaxCopiedChunk ? MaxSmallChunks : Math.Max(0, _splicesLeft - 1);
            return _lastCount = count;
        }

        private Memory<byte> Buffer() => (_block ??= source.Budget.Pool.Rent(Size)).Memory[..Size];
    }

    private sealed class SpliceOut(LoopStream destination) : LoopOperation
    {
        private SplicePipe? _pipe;

        protected override bool IsBatchable => false;

        public ValueTask DrainAsync(SplicePipe pipe, CancellationToken cancellation)
        {
            _pipe = pipe;
            return !TryFinish(cancellation, out var result) ? new ValueTask(this, Token)
                : result >= 0 ? default
                : ValueTask.FromException(FailureOf(result));
        }

        protected override int Attempt()
        {
            var before = _pipe!.Count;
            var result = _pipe.Drain(destination.Handle);
            destination.Buffers?.OnTransferred(before - _pipe.Count);
            return result;
        }

        protected override void WaitsForReadiness() => destination.Watch(Readiness.Output);

        protected override Exception Failure(SocketError error) => SocketRelayReader.Failure("write to", error);
    }
}
