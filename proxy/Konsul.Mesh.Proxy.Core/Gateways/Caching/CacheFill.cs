using Konsul.Mesh.Http.Streams;

namespace Konsul.Mesh.Proxy.Core.Gateways.Caching;

/// <summary>Takes the place of the client's stream while a storable response arrives, so that it arrives at the origin's pace.</summary>
/// <remarks>
/// A write appends to the body and returns at once. A sender follows at the client's pace, and stops whenever it has caught up. If the body
/// gets too large to store or to hold, the fill is abandoned: the next write waits for the sender, and the rest passes through.
/// </remarks>
internal sealed class CacheFill : WriteOnlyStream
{
    private readonly Lock _lock = new();
    private readonly BodySender _sender;
    private readonly TransitBudget _budget;
    private CachedBody? _body = new();
    private Task _sending = Task.CompletedTask;
    private bool _isSending;
    private bool _isAbandoned;
    private int _sent;

    /// <summary>Dispose it when <see cref="Sent"/> has completed.</summary>
    public CacheFill(BodySender sender, TransitBudget budget)
    {
        (_sender, _budget) = (sender, budget);
        budget.Enter(_body);
    }

    public required long MaxBytes { get; init; }

    /// <summary>Called once. Its argument says whether the body has exceeded <see cref="MaxBytes"/>, rather than the budget.</summary>
    public required Action<bool> Abandoned { get; init; }

    /// <summary>Null once the fill is abandoned.</summary>
    public CachedBody? Body => _isAbandoned ? null : _body;

    /// <summary>Completes when the client has all that was written so far, or has failed.</summary>
    public Task Sent => _sending;

    /// <summary>Abandons the fill unless the body may grow to this length.</summary>
    public bool TryReserve(long length)
    {
        if (!_isAbandoned && (length > MaxBytes || !_budget.TryReserve(_body!, length)))
        {
            _isAbandoned = true;
            Abandoned(length > MaxBytes);
        }

        return !_isAbandoned;
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (Body is not { } body || !TryReserve(body.Length + buffer.Length))
        {
            return PassThroughAsync(buffer, cancellationToken);
        }

        body.Append(buffer.Span);
        StartSending(body);
        return ValueTask.CompletedTask;
    }

    /// <summary>Only the headers need a flush.</summary>
    public override Task FlushAsync(CancellationToken cancellationToken)
    {
        if (_body is { Length: 0 } empty)
        {
            StartSending(empty);
        }

        return Task.CompletedTask;
    }

    protected override void Dispose(bool disposing)
    {
        ReleaseBody();
        base.Dispose(disposing);
    }

    private void StartSending(CachedBody body)
    {
        lock (_lock)
        {
            if (_isSending)
            {
                return;
            }

            _isSending = true;
        }

        _sending = SendAsync(body);
    }

    private async Task SendAsync(CachedBody body)
    {
        var piece = body.PieceAt(_sent);
        do
        {
            await _sender.WriteAsync(piece);
            _sent += piece.Length;
        }
        while (!_sender.HasFailed && TryContinue(body, out piece));
    }

    /// <summary>Under the lock, so that a write either is seen here or starts the next sender.</summary>
    private bool TryContinue(CachedBody body, out ReadOnlyMemory<byte> piece)
    {
        lock (_lock)
        {
            piece = body.PieceAt(_sent);
            _isSending = !piece.IsEmpty;
            return _isSending;
        }
    }

    private async ValueTask PassThroughAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellation)
    {
        await _sending.WaitAsync(cancellation);
        ReleaseBody();
        if (_sender.HasFailed)
        {
            throw new IOException("The client has not taken the start of the response.");
        }

        await _sender.Client.WriteAsync(buffer, cancellation);
    }

    private void ReleaseBody()
    {
        if (Interlocked.Exchange(ref _body, null) is { } body)
        {
            _budget.Leave(body);
        }
    }
}
