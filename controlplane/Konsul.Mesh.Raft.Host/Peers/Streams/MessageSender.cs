using System.Runtime.CompilerServices;
using Konsul.Mesh.Raft.Host.Peers.Codec;
using Konsul.Mesh.Raft.Host.Peers.Handshake;
using Konsul.Mesh.Raft.Host.Peers.Network;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Raft.Host.Peers.Streams;

/// <summary>
/// One ordered stream of messages to one peer. It keeps a connection open also when there is nothing to send, so that the end of the peer's process
/// is noticed at once. While there is none, messages are dropped: Raft sends again, and what it sends then is newer.
/// </summary>
internal sealed class MessageSender(PeerContext context, ulong node, PeerAddress address, StreamClass stream)
{
    private readonly OutboundQueue _queue = new(
        stream == StreamClass.Control ? context.Options.MaxQueuedControl : context.Options.MaxQueuedBulk, context.Options.MaxQueuedBytes);

    private readonly ReconnectBackoff _backoff = context.NewBackoff();
    private volatile CancellationTokenSource? _waiting;
    private volatile bool _down;
    private int _reported;
    private int _skipBackoff;
    private string _lastFailure = "";
    private PeerSession? _successor;

    /// <summary>Never blocks.</summary>
    public void Send(Message message)
    {
        var (dropped, taken) = _down ? (1, false) : _queue.Add(message);
        if (dropped > 0)
        {
            context.Metrics.Dropped(node, stream, dropped);
        }

        if (!taken)
        {
            ReportUnreachable();
        }
    }

    /// <summary>Skips the backoff because the peer was seen alive, even if a dial is currently failing.</summary>
    public void ReconnectNow()
    {
        Interlocked.Exchange(ref _skipBackoff, 1);
        try
        {
            _waiting?.Cancel();
        }
        catch (ObjectDisposedException)
        {
            // The wait has just ended.
        }
    }

    public Task RunAsync(CancellationToken stopping) => DedicatedThread.RunAsync("konsul-raft-out", () => Run(stopping));

    private void Run(CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                using var session = _successor ?? Dial(stopping);
                _successor = null;
                Use(session, stopping);
            }
            catch (Exception e) when (PeerErrors.IsConnectionEnd(e))
            {
                if (!stopping.IsCancellationRequested)
                {
                    LogFailure(e.Message);
                }
            }
            catch (Exception e)
            {
                // A host callback threw. That must not stop the stream permanently.
                context.Logger.LogError(e, "The {Stream} stream to server {Node:x16} failed unexpectedly", stream, node);
            }

            if (_successor is null && !stopping.IsCancellationRequested)
            {
                BackOff(stopping);
            }
        }

        _successor?.Dispose();
    }

    private PeerSession Dial(CancellationToken stopping) => DedicatedThread.Wait(context.Dialer.DialAsync(address, node, stream, stopping));

    /// <summary>Until the connection ends. A peer that resets it may be gone, and its heartbeats with it.</summary>
    private void Use(PeerSession session, CancellationToken stopping)
    {
        _lastFailure = "";
        Interlocked.Exchange(ref _skipBackoff, 0);
        var opened = context.Time.GetTimestamp();
        var successor = new SessionSuccessor(context, session, () => Dial(stopping));
        string reason;
        context.Metrics.Opened(stream);
        try
        {
            reason = WriteAndWatch(session, successor, stopping);
        }
        finally
        {
            context.Metrics.Closed(stream);
            _successor = successor.Wait();
        }

        if (stopping.IsCancellationRequested)
        {
            return;
        }

        // The last messages may have been lost, even if the connection was replaced.
        ReportUnreachable();
        if (_successor is not null)
        {
            return;
        }

        LogFailure(reason);
        if (!session.EndedOnPurpose && stream == StreamClass.Control)
        {
            context.Handler.OnConnectionLost(node);
        }

        // A connection that has lasted is replaced at once. The timer of a backoff fires late in a busy thread pool.
        if (context.Time.GetElapsedTime(opened) > context.Options.MaxReconnectDelay)
        {
            _backoff.Reset();
            Interlocked.Exchange(ref _skipBackoff, 1);
        }
    }

    /// <returns>Why the connection ended, according to the side that noticed first.</returns>
    private string WriteAndWatch(PeerSession session, SessionSuccessor successor, CancellationToken stopping)
    {
        using var stop = stopping.Register(session.Close);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stopping, session.Retired);
        string? reason = null;
        var watching = DedicatedThread.RunAsync("konsul-raft-eof", () => End(DedicatedThread.Wait(WatchAsync(session))));
        try
        {
            End(Write(session, successor, ended.Token));
        }
        finally
        {
            session.Abort();
            DedicatedThread.Wait(watching);
        }

        return reason!;

        void End(string cause)
        {
            Interlocked.CompareExchange(ref reason, cause, null);
            session.Abort();
            ended.Cancel();
        }
    }

    /// <returns>Why it ended.</returns>
    // Under the JIT, replacing this loop by optimized code would stop the stream for seconds, and cause an election.
    [MethodImpl(MethodImplOptions.NoOptimization)]
    private string Write(PeerSession session, SessionSuccessor successor, CancellationToken ended)
    {
        using var writer = new FrameWriter(session.Stream, context.Time, context.Options.SendTimeout);
        try
        {
            while (true)
            {
                successor.DialIfDue();
                var messages = 0;
                foreach (var message in _queue.Take(SessionSuccessor.CheckEvery, ended))
                {
                    if (TryEncode(message, writer))
                    {
                        messages++;
                    }

                    if (writer.Written >= context.Options.MaxBatchBytes)
                    {
                        Flush(writer, messages);
                        messages = 0;
                    }
                }

                Flush(writer, messages);
            }
        }
        catch (OperationCanceledException) when (session.Retired.IsCancellationRequested)
        {
            DedicatedThread.Wait(MessageReceiver.SayGoodbyeAsync(context, session));
            return "The connection was closed locally.";
        }
        catch (Exception e) when (PeerErrors.IsConnectionEnd(e))
        {
            return e.Message;
        }
    }

    private void Flush(FrameWriter writer, int messages)
    {
        if (messages == 0)
        {
            return;
        }

        var bytes = writer.Written;
        DedicatedThread.Wait(writer.FlushAsync());
        context.Metrics.Sent(node, stream, messages, bytes);
        Volatile.Write(ref _reported, 0);
    }

    private bool TryEncode(Message message, FrameWriter writer)
    {
        try
        {
            context.Codec.Encode(message, writer.Buffer);
            return true;
        }
        catch (PeerProtocolException e)
        {
            // Only a bug in the local core gets here. Sending the message would make the peer close the stream.
            context.Logger.LogError("Failed to send a message to {Node}: {Reason}", node, e.Message);
            context.Metrics.Dropped(node, stream);
            ReportUnreachable();
            return false;
        }
    }

    /// <summary>Reads only to detect that the connection has closed; no messages arrive here.</summary>
    private static async Task<string> WatchAsync(PeerSession session)
    {
        try
        {
            if (!await session.Reader.ReadAsync(0, CancellationToken.None))
            {
                return "The peer closed the connection.";
            }

            if (session.Reader.Kind != FrameKind.Goodbye)
            {
                return "The peer sent unexpected data on a one-way stream.";
            }

            session.NoteGoodbye();
            return "The peer is shutting down.";
        }
        catch (Exception e) when (PeerErrors.IsConnectionEnd(e))
        {
            return e.Message;
        }
    }

    private void BackOff(CancellationToken stopping)
    {
        _down = true;
        var forgotten = _queue.Clear();
        Volatile.Write(ref _reported, 0);
        if (forgotten > 0)
        {
            context.Metrics.Dropped(node, stream, forgotten);
            ReportUnreachable();
        }

        using var wait = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        _waiting = wait;
        try
        {
            if (Interlocked.Exchange(ref _skipBackoff, 0) == 0)
            {
                DedicatedThread.Wait(Task.Delay(_backoff.Next(), context.Time, wait.Token));
            }
        }
        catch (OperationCanceledException)
        {
            // Stopping, or the backoff was skipped; the caller checks which.
            Interlocked.Exchange(ref _skipBackoff, 0);
        }

        _waiting = null;
        _down = false;
    }

    private void ReportUnreachable()
    {
        if (Interlocked.Exchange(ref _reported, 1) == 0)
        {
            context.Handler.OnUnreachable(node);
        }
    }

    /// <summary>Each reason once per outage; a peer that is down for a week does not fill the log.</summary>
    private void LogFailure(string reason)
    {
        var level = reason == _lastFailure ? LogLevel.Debug : LogLevel.Warning;
        _lastFailure = reason;
        context.Logger.Log(level, "The {Stream} stream to server {Node:x16} at {Address} is down: {Reason}", stream, node, address, reason);
    }
}
