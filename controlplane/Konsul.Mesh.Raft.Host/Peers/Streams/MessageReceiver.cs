using System.Runtime.CompilerServices;
using Konsul.Mesh.Raft.Host.Peers.Codec;
using Konsul.Mesh.Raft.Host.Peers.Handshake;
using Konsul.Mesh.Raft.Host.Peers.Network;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Raft.Host.Peers.Streams;

/// <summary>Reads messages from one peer's stream and hands them on in order; the peer waits when the host is behind.</summary>
internal static class MessageReceiver
{
    /// <summary>Returns when the peer closes the stream, or it is retired here.</summary>
    /// <exception cref="PeerProtocolException">The peer broke the protocol.</exception>
    public static Task RunAsync(PeerContext context, PeerSession session, CancellationToken stopping) =>
        DedicatedThread.RunAsync("konsul-raft-in", () => Run(context, session, stopping));

    /// <summary>No other write may be in progress. Best effort: a peer that misses it treats the close as a lost connection.</summary>
    public static async Task SayGoodbyeAsync(PeerContext context, PeerSession session)
    {
        using var writer = new FrameWriter(session.Stream, context.Time, context.Options.SendTimeout);
        try
        {
            await writer.WriteAsync(FrameKind.Goodbye, []);
        }
        catch (Exception e) when (PeerErrors.IsConnectionEnd(e))
        {
            context.Logger.LogDebug("Failed to notify server {Node:x16} of shutdown: {Reason}", session.Peer.NodeId, e.Message);
        }
    }

    private static void Run(PeerContext context, PeerSession session, CancellationToken stopping)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(stopping, session.Retired);
        try
        {
            var saidGoodbye = Receive(context, session, either.Token);
            if (saidGoodbye)
            {
                session.NoteGoodbye();
            }
        }
        catch (OperationCanceledException) when (session.Retired.IsCancellationRequested && !stopping.IsCancellationRequested)
        {
            DedicatedThread.Wait(SayGoodbyeAsync(context, session));
        }
    }

    /// <returns>Whether the peer ended the stream on purpose.</returns>
    // Under the JIT, replacing this loop by optimized code would stop the stream for seconds, and cause an election.
    [MethodImpl(MethodImplOptions.NoOptimization)]
    private static bool Receive(PeerContext context, PeerSession session, CancellationToken cancellationToken)
    {
        var peer = session.Peer;
        while (DedicatedThread.Wait(session.Reader.ReadAsync(context.Options.Messages.MaxFrameBytes, cancellationToken)))
        {
            // Do not deliver buffered messages after the session is retired.
            cancellationToken.ThrowIfCancellationRequested();
            if (session.Reader.Kind == FrameKind.Goodbye)
            {
                return true;
            }

            if (session.Reader.Kind != FrameKind.Message)
            {
                throw new PeerProtocolException(PeerFault.UnknownFrame,
                    $"Expected a Raft message, got frame type {(byte)session.Reader.Kind}.");
            }

            var message = context.Codec.DecodeBody(session.Reader.Body, context.Handler.CurrentTerm);
            CheckEnds(message, peer.NodeId, context.Self().NodeId);
            if (message.Type == MessageType.Snap)
            {
                throw new PeerProtocolException(PeerFault.Malformed, "A snapshot message arrived outside a snapshot transfer.");
            }

            context.Metrics.Received(peer.NodeId, peer.Class);
            DedicatedThread.Wait(context.Handler.OnMessageAsync(message, cancellationToken).AsTask());
        }

        return false;
    }

    public static void CheckEnds(Message message, ulong from, ulong to)
    {
        if (message.From != from)
        {
            throw new PeerProtocolException(PeerFault.WrongSender,
                $"Server {from:x16} sent a {message.Type} message with sender ID {message.From:x16}.");
        }

        if (message.To != to)
        {
            throw new PeerProtocolException(PeerFault.WrongReceiver,
                $"Server {from:x16} sent a {message.Type} message addressed to {message.To:x16}.");
        }
    }
}
