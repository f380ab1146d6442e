using System.Threading.Tasks.Sources;

namespace Konsul.Mesh.Http.Http2;

/// <summary>A stream's write that waits for flow control or for the output buffer. Most streams never need one.</summary>
internal sealed class PendingWrite : IValueTaskSource
{
    private ManualResetValueTaskSourceCore<bool> _source;

    /// <summary>The writer's memory; empty while no write waits.</summary>
    public ReadOnlyMemory<byte> Unsent { get; set; }

    public bool EndsStream { get; private set; }

    /// <summary>Whether it may use the connection's reserved credit.</summary>
    public bool IsSmall { get; private set; }

    /// <summary>Whether the stream is in the connection's send queue.</summary>
    public bool IsQueued { get; set; }

    public Exception? Failure { get; set; }

    public ValueTask Begin(ReadOnlyMemory<byte> data, bool endsStream, bool isSmall)
    {
        _source.Reset();
        (Unsent, EndsStream, IsSmall) = (data, endsStream, isSmall);
        return new ValueTask(this, _source.Version);
    }

    public void Complete()
    {
        if (Failure is null)
        {
            _source.SetResult(true);
        }
        else
        {
            _source.SetException(Failure);
        }
    }

    public void GetResult(short token) => _source.GetResult(token);

    public ValueTaskSourceStatus GetStatus(short token) => _source.GetStatus(token);

    public void OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _source.OnCompleted(continuation, state, token, flags);
}
