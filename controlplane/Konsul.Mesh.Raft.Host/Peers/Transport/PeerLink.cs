using Konsul.Mesh.Raft.Host.Peers.Calls;
using Konsul.Mesh.Raft.Host.Peers.Streams;
using Konsul.Mesh.Raft.Host.Peers.Transfer;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Raft.Host.Peers.Transport;

/// <summary>The outbound streams to one peer address.</summary>
internal sealed class PeerLink : IAsyncDisposable
{
    private readonly PeerContext _context;
    private readonly ulong _node;
    private readonly CancellationTokenSource _stopping = new();
    private readonly MessageSender _control;
    private readonly MessageSender _bulk;
    private readonly Task _running;
    private readonly ReconnectBackoff _refused;
    private readonly Lock _lock = new();
    private CancellationTokenSource? _transfer;
    private Task _transferring = Task.CompletedTask;

    public PeerLink(PeerContext context, ulong node, PeerAddress address)
    {
        (_context, _node, Address, _refused) = (context, node, address, context.NewBackoff());
        _control = new MessageSender(context, node, address, StreamClass.Control);
        _bulk = new MessageSender(context, node, address, StreamClass.Bulk);
        Calls = new CallClient(context, node, address, _stopping.Token);
        _running = Task.WhenAll(_control.RunAsync(_stopping.Token), _bulk.RunAsync(_stopping.Token));
    }

    public PeerAddress Address { get; }

    public CallClient Calls { get; }

    /// <summary>Never blocks.</summary>
    public void Send(Message message)
    {
        switch (message.Type)
        {
            case MessageType.Snap:
                Transfer(message);
                break;
            case MessageType.App or MessageType.Prop:
                _bulk.Send(message);
                break;
            default:
                _control.Send(message);
                break;
        }
    }

    public void ReconnectNow()
    {
        _control.ReconnectNow();
        _bulk.ReconnectNow();
        Calls.ReconnectNow();
    }

    /// <summary>Closes all streams; peers see the close immediately.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _running;
        await Calls.CompleteAsync();
        Task transferring;
        lock (_lock)
        {
            transferring = _transferring;
        }

        await transferring;
        _stopping.Dispose();
    }

    /// <summary>A newer snapshot supersedes a transfer in progress, whose result is not reported.</summary>
    private void Transfer(Message message)
    {
        lock (_lock)
        {
            if (_stopping.IsCancellationRequested)
            {
                return;
            }

            _transfer?.Cancel();
            _transfer = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
            _transferring = TransferAsync(message, _transferring, _transfer);
        }
    }

    private async Task TransferAsync(Message message, Task before, CancellationTokenSource stopping)
    {
        await before;
        await Task.Yield();
        try
        {
            var succeeded = await TransferAsync(message, stopping.Token);
            if (succeeded)
            {
                _refused.Reset();
            }
            else
            {
                // Reporting the failure triggers the next offer. Back off, or a peer with a full disk gets one per heartbeat.
                await Task.Delay(_refused.Next(), _context.Time, stopping.Token);
            }

            _context.Handler.OnSnapshotStatus(_node, succeeded);
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // Superseded, or the peer is gone from the configuration.
        }
        catch (Exception e)
        {
            // A host callback threw. The next transfer awaits this task, so it must not fault.
            _context.Logger.LogError(e, "Failed to report the snapshot transfer result for server {Node:x16}", _node);
        }
        finally
        {
            lock (_lock)
            {
                _transfer = _transfer == stopping ? null : _transfer;
                stopping.Dispose();
            }
        }
    }

    private async Task<bool> TransferAsync(Message message, CancellationToken stopping)
    {
        try
        {
            using var sender = new TransferSender(_context, _node, Address, message);
            return await sender.RunAsync(stopping);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            _context.Logger.LogError(e, "Sending a snapshot to server {Node:x16} failed unexpectedly", _node);
            return false;
        }
    }
}
