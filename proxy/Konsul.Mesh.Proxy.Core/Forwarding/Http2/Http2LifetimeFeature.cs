using Konsul.Mesh.Http.Frames;
using Konsul.Mesh.Http.Http2;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Http2;

/// <summary>Whether a stream's request was aborted. As in Kestrel, a reset that follows the whole response does not cancel it.</summary>
internal sealed class Http2LifetimeFeature : IHttpRequestLifetimeFeature, IDisposable
{
    private readonly Http2ServerStream _stream;
    private readonly CancellationTokenSource _aborted = new();
    private readonly CancellationTokenRegistration _registration;
    private volatile bool _isResponseComplete;

    public Http2LifetimeFeature(Http2ServerStream stream)
    {
        (_stream, RequestAborted) = (stream, _aborted.Token);
        _registration = stream.Aborted.UnsafeRegister(static f => ((Http2LifetimeFeature)f!).OnStreamReset(), this);
    }

    public CancellationToken RequestAborted { get; set; }

    public bool IsAborted => _aborted.IsCancellationRequested;

    /// <summary>Resets the stream with INTERNAL_ERROR.</summary>
    public void Abort()
    {
        OnStreamReset();
        _stream.Reset(Http2ErrorCode.Internal);
    }

    /// <summary>Also called when a read or write fails, which may be before the stream's own token is canceled.</summary>
    public void OnStreamReset()
    {
        if (!_isResponseComplete)
        {
            // The callbacks run on the thread pool: the caller may hold a lock.
            _ = _aborted.CancelAsync();
        }
    }

    /// <summary>Called before the last bytes of the response are written: the client may disconnect as soon as it has them.</summary>
    public void OnResponseComplete() => _isResponseComplete = true;

    public void Dispose() => _registration.Unregister();
}
