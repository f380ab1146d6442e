using System.Buffers;
using System.IO.Pipelines;

namespace Konsul.Mesh.Server.Http;

/// <summary>
/// Reports a connection's first byte when Kestrel reads it. A read ahead of Kestrel's would wait without any of Kestrel's timeouts.
/// </summary>
internal sealed class FirstByteReader(IDuplexPipe connection, Action<byte> report) : PipeReader, IDuplexPipe
{
    private readonly PipeReader _input = connection.Input;
    private bool _hasReported;

    public PipeReader Input => this;

    public PipeWriter Output => connection.Output;

    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default) =>
        _hasReported ? _input.ReadAsync(cancellationToken) : ReadFirstAsync(cancellationToken);

    public override bool TryRead(out ReadResult result)
    {
        var hasResult = _input.TryRead(out result);
        Report(result.Buffer);
        return hasResult;
    }

    public override void AdvanceTo(SequencePosition consumed) => _input.AdvanceTo(consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) => _input.AdvanceTo(consumed, examined);

    public override void CancelPendingRead() => _input.CancelPendingRead();

    public override void Complete(Exception? exception = null) => _input.Complete(exception);

    private async ValueTask<ReadResult> ReadFirstAsync(CancellationToken cancellationToken)
    {
        var result = await _input.ReadAsync(cancellationToken);
        Report(result.Buffer);
        return result;
    }

    private void Report(ReadOnlySequence<byte> received)
    {
        if (!_hasReported && new SequenceReader<byte>(received).TryPeek(out var first))
        {
            _hasReported = true;
            report(first);
        }
    }
}
