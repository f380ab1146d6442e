using System.Threading.Tasks.Sources;

namespace Konsul.Mesh.Transport.Connections;

/// <summary>An interceptor's reusable wait for more of a request body. Begun and ended under the reader's lock.</summary>
internal sealed class InterceptorWait : IValueTaskSource<int>
{
    private ManualResetValueTaskSourceCore<int> _source;
    private bool _isPending;

    public static IOException Truncated(Exception? error) => new("The connection ended before the request body.", error);

    public ValueTask<int> Begin()
    {
        _source.Reset();
        _isPending = true;
        return new ValueTask<int>(this, _source.Version);
    }

    /// <returns>True when the caller must call <see cref="Complete"/>.</returns>
    public bool TryEnd()
    {
        (var wasPending, _isPending) = (_isPending, false);
        return wasPending;
    }

    public void Complete(Exception? error)
    {
        if (error is null)
        {
            _source.SetResult(0);
        }
        else
        {
            _source.SetException(error);
        }
    }

    public int GetResult(short token) => _source.GetResult(token);

    public ValueTaskSourceStatus GetStatus(short token) => _source.GetStatus(token);

    public void OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _source.OnCompleted(continuation, state, token, flags);
}
