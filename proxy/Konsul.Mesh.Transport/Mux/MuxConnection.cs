using Konsul.Mesh.Net;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Sockets;
using Konsul.Mesh.Transport.Streams;

namespace Konsul.Mesh.Transport.Mux;

/// <summary>
/// A kmux/1 link over any stream. One reader runs the streams' continuations inline, and their writes share one flush. Other writes are
/// coalesced until the end of the event loop's turn or, without a loop, until a thread pool work item runs.
/// </summary>
public sealed partial class MuxConnection : IDisposable, IThreadPoolWorkItem
{
    private readonly Lock _lock = new();
    private readonly List<MuxEvent> _received = [];
    private readonly List<MuxEvent> _sent = [];
    private readonly TaskCompletionSource _over = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Stream _stream;
    private readonly MuxOptions _options;
    private readonly TimeProvider _time;
    private readonly Action<MuxStream>? _accept;
    private readonly MuxState _state;
    private readonly Keepalive _keepalive;
    private readonly long _created;
    private int _dispatchingThread;
    private bool _isFlushing;
    private bool _isEnding;
    private bool _isClosed;
    private long _heard;

    /// <summary>A timestamp of the transport clock, unlike the others.</summary>
    private long _used;

    /// <param name="stream">Owned.</param>
    /// <param name="time">The clock of <see cref="HeardAt"/>. The link's timeouts run on <see cref="MuxOptions.TransportTime"/>.</param>
    /// <param name="accept">Called on the receiving thread for each stream that the client opens; null on the client.</param>
    public MuxConnection(Stream stream, MuxOptions options, TimeProvider time, Action<MuxStream>? accept = null)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(time);
        (_stream, _options, _time, _accept) = (stream, options, time, accept);
        _state = new MuxState(isCaller: accept is null, options.Limits, options.Budget, options.MayPause);
        _created = _heard = time.GetTimestamp();
        _used = options.TransportTime.GetTimestamp();
        _keepalive = new Keepalive(options, (stream as TlsStream)?.Transport as SocketStream);
        if (Platform.IsLinux && stream is TlsStream { Transport: LoopStream { Buffers: { } buffers } })
        {
            buffers.IsLink = true;
        }
    }

    /// <summary>The protocol that its streams carry.</summary>
    public byte Kind { get; init; } = MuxStream.Http;

    /// <summary>Tells a client that the server is an app that may pause, and is reached directly. A server learns it from HELLO.</summary>
    public bool ServerMayPause { get; init; }

    /// <summary>Gets each <see cref="MuxStream.Renewal"/> stream, on the thread that received. Without it they are refused.</summary>
    public Action<MuxStream>? AcceptRenewal { get; init; }

    /// <summary>Called once on the client when the link stops accepting streams.</summary>
    public Action? Leaving { get; init; }

    /// <summary>Whether the link is draining or closed.</summary>
    public bool IsLeaving => _state.IsLeaving || _state.Failure is not null;

    internal bool IsServerLeaving => _state.IsServerLeaving;

    /// <summary>The event loop that it receives on; null before the first receive, or without loops.</summary>
    public EventLoop? Loop { get; private set; }

    public int OpenStreams => _state.OpenStreams;

    /// <summary>Why it ended; null while it has not.</summary>
    public MuxCode? Failure => _state.Failure;

    /// <summary>The timestamp at which it last received anything.</summary>
    public long HeardAt => Volatile.Read(ref _heard);

    /// <summary>Whether the call that opened it may not have opened its stream yet.</summary>
    internal bool IsNew => _time.GetElapsedTime(_created) < TimeSpan.FromMilliseconds(250);

    internal Stream Transport => _stream;

    /// <summary>Asks the peer for a reply, which advances <see cref="HeardAt"/>.</summary>
    public void Ping()
    {
        lock (_lock)
        {
            if (!_isClosed)
            {
                _state.Ping();
            }
        }

        Flush();
    }

    /// <summary>Carries streams; completes when the link is over. Called once.</summary>
    public async Task RunAsync()
    {
        using var looking = _options.TransportTime.OnSharedTick()
            .CreateTimer(static c => ((MuxConnection)c!).CheckTimeouts(), this, Keepalive.CheckInterval, Keepalive.CheckInterval);
        _options.Links.Add(this);
        _ = ReceiveAsync();
        await _over.Task;
        _options.Links.Remove(this);
    }

    /// <returns>Null when the link takes no more streams at present.</returns>
    public MuxStream? TryOpen() => TryOpen(Kind);

    /// <summary>Opens a stream of any kind. A <see cref="MuxStream.Renewal"/> stream opens on a draining link too.</summary>
    public MuxStream? TryOpen(byte kind)
    {
        lock (_lock)
        {
            // The stream is announced together with its first data.
            return _state.TryOpen(kind) is { } state ? new MuxStream(this, state) : null;
        }
    }

    /// <returns>A stream that has failed with the link; null unless the link was lost without notice from either end.</returns>
    public MuxStream? TryOpenLost()
    {
        lock (_lock)
        {
            return _state is { Failure: MuxCode.Lost, IsLeaving: false }
                ? new MuxStream(this, new MuxStreamState(0, 0) { Fault = MuxCode.Lost, IsOver = true })
                : null;
        }
    }

    /// <summary>Drains the link: it closes after its last stream.</summary>
    public void Leave()
    {
        lock (_lock)
        {
            _state.Leave();
        }

        Flush();
        EndIfUnused();
    }

    /// <summary>Aborts the link and all its streams.</summary>
    public void Dispose()
    {
        List<MuxEvent> events = [];
        lock (_lock)
        {
            if (_isClosed)
            {
                return;
            }

            _isClosed = true;
            _state.Fail(MuxCode.Lost, events);
        }

        _stream.Dispose();
        Dispatch(events);
        _over.TrySetResult();
    }

    internal int? Read(MuxStream stream, Memory<byte> destination)
    {
        int? count;
        bool mayFlush;
        lock (_lock)
        {
            var state = stream.State;
            if (state is { Fault: { } fault, HasPeerEnded: false, Received.Count: 0 })
            {
                throw new MuxException(fault);
            }

            if (state.Received.Count > 0)
            {
                _state.Now = _time.GetElapsedTime(0);
            }

            count = _state.Read(state, destination);
            if (count is null)
            {
                stream.BeginRead();
            }

            mayFlush = TryBeginFlush();
        }

        if (mayFlush)
        {
            ScheduleFlush();
        }

        return count;
    }

    internal bool TryCancelRead(MuxStream stream)
    {
        lock (_lock)
        {
            return MuxState.TryCancelRead(stream.State);
        }
    }

    /// <returns>False if the write is pending.</returns>
    internal bool Write(MuxStream stream, ReadOnlyMemory<byte> data)
    {
        bool isDone;
        bool mayFlush;
        lock (_lock)
        {
            var state = stream.State;
            if (state.Fault is { } fault)
            {
                throw new MuxException(fault);
            }

            if (state.HasEnded || !state.Unsent.IsEmpty)
            {
                throw new InvalidOperationException(state.HasEnded ? "The stream is closed for writing." : "A write is in progress.");
            }

            isDone = _state.Write(state, data);
            if (!isDone)
            {
                stream.BeginWrite();
            }

            mayFlush = TryBeginFlush();
        }

        if (mayFlush)
        {
            ScheduleFlush();
        }

        return isDone;
    }

    internal void End(MuxStream stream, bool unprocessed)
    {
        lock (_lock)
        {
            _state.End(stream.State, unprocessed);
        }

        Flush();
        EndIfUnused();
    }

    internal bool TryShed(MuxStream stream)
    {
        List<MuxEvent> events = [];
        lock (_lock)
        {
            if (stream.State.HasPeerEnded)
            {
                return false;
            }

            _state.Close(stream.State, MuxCode.None, events);
        }

        Dispatch(events);
        Flush();
        EndIfUnused();
        return true;
    }

    internal void Close(MuxStream stream, MuxCode code, bool isAbrupt)
    {
        List<MuxEvent> events = [];
        lock (_lock)
        {
            if (code == MuxCode.ConnectionReset && !_state.PeerSupportsReset)
            {
                // Such a peer would drop what it has not read yet, unless END comes first.
                (code, isAbrupt) = (MuxCode.None, false);
            }

            if (!isAbrupt && stream.State.Unsent.IsEmpty)
            {
                _state.End(stream.State);
            }

            _state.Close(stream.State, code, events);
        }

        Dispatch(events);
        Flush();
        EndIfUnused();
    }
}
