using Konsul.Mesh.Net;
using Konsul.Mesh.Raft.Host.Peers.Codec;
using Konsul.Mesh.Raft.Host.Peers.Handshake;
using Konsul.Mesh.Raft.Host.Peers.Streams;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Raft.Host.Peers.Calls;

/// <summary>Serves one connection's RPCs concurrently, limited by count and total body size.</summary>
internal sealed class CallServer(PeerContext context, PeerSession session) : IDisposable
{
    private const int BodiesAtATime = 4;
    private readonly SemaphoreSlim _turn = new(1);
    private readonly FrameWriter _writer = new(session.Stream, context.Time, context.Options.SendTimeout);
    private readonly TaskCompletionSource _idle = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Calls in progress, plus one for the read loop.</summary>
    private int _running = 1;
    private long _bytes;

    /// <summary>Returns when the connection has ended and no call runs any more.</summary>
    /// <exception cref="PeerProtocolException">The peer broke the protocol.</exception>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        try
        {
            while (await session.Reader.ReadAsync(context.Options.MaxCallBytes + CallFrames.RequestHeader, cancellationToken))
            {
                if (session.Reader.Kind != FrameKind.CallRequest)
                {
                    throw new PeerProtocolException(PeerFault.UnknownFrame,
                        $"Expected an RPC request, got frame type {(byte)session.Reader.Kind}.");
                }

                var (id, kind, left, body) = CallFrames.ReadRequest(session.Reader.Body);
                if (Interlocked.Add(ref _bytes, body.Length) <= (long)BodiesAtATime * context.Options.MaxCallBytes
                    && Volatile.Read(ref _running) <= context.Options.MaxServedCalls)
                {
                    Interlocked.Increment(ref _running);
                    _ = ServeAsync(id, new PeerCall(session.Peer, kind, body), left, ended.Token);
                }
                else
                {
                    Interlocked.Add(ref _bytes, -body.Length);
                    await RespondAsync(id, PeerCallError.Busy, CallFrames.Text(
                        "Too many concurrent RPCs from this server."));
                }
            }
        }
        finally
        {
            session.Abort();
            await ended.CancelAsync();
            Leave();
            await _idle.Task;
        }
    }

    public void Dispose()
    {
        _writer.Dispose();
        _turn.Dispose();
    }

    private async Task ServeAsync(ulong id, PeerCall call, TimeSpan left, CancellationToken ended)
    {
        await Task.Yield();
        try
        {
            var (error, answer) = await InvokeHandlerAsync(call, left, ended);
            await RespondAsync(id, error, answer);
        }
        catch (Exception e) when (PeerErrors.IsConnectionEnd(e))
        {
            session.Abort();
        }
        finally
        {
            Interlocked.Add(ref _bytes, -call.Body.Length);
            Leave();
        }
    }

    private async Task<(PeerCallError Error, ReadOnlyMemory<byte> Answer)> InvokeHandlerAsync(
        PeerCall call, TimeSpan left, CancellationToken ended)
    {
        using var deadline = new Deadline(left, context.Time, ended);
        try
        {
            var answer = await context.Handler.OnCallAsync(call, deadline.Token);
            return answer.Length <= context.Options.MaxCallBytes
                ? (0, answer)
                : (PeerCallError.TooLarge, CallFrames.Text(
                    $"The RPC response is too large: {answer.Length} bytes, the limit is {context.Options.MaxCallBytes}."));
        }
        catch (PeerCallException e)
        {
            return (e.Error, CallFrames.Text(e.Message));
        }
        catch (OperationCanceledException) when (deadline.IsCancellationRequested)
        {
            return (PeerCallError.Timeout, CallFrames.Text("The RPC timed out."));
        }
        catch (Exception e)
        {
            // Log the details locally; the peer gets a generic error.
            context.Logger.LogError(e, "RPC {Kind} from server {Node:x16} failed", call.Kind, call.From.NodeId);
            return (PeerCallError.Failed, CallFrames.Text("Internal error on the remote server; see its log."));
        }
    }

    private async Task RespondAsync(ulong id, PeerCallError error, ReadOnlyMemory<byte> answer)
    {
        await _turn.WaitAsync();
        try
        {
            CallFrames.WriteResponse(_writer.Buffer, id, error, answer.Span);
            await _writer.FlushAsync();
        }
        finally
        {
            _turn.Release();
        }
    }

    private void Leave()
    {
        if (Interlocked.Decrement(ref _running) == 0)
        {
            _idle.TrySetResult();
        }
    }
}
