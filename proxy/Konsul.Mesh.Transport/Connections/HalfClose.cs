namespace Konsul.Mesh.Transport.Connections;

/// <summary>
/// Tells an HTTP/1.1 client that has sent all and still reads from one that has gone: TCP shows the same FIN for both (RFC 9112 section 9.6).
/// Who half-closes does so right behind its last byte; who gives up has waited.
/// </summary>
internal sealed class HalfClose(TimeProvider time)
{
    private readonly Lock _lock = new();
    private TimeSpan _grace;
    private long _since;
    private bool _hasEnded;
    private volatile bool _isServing;

    public bool IsServing => _isServing;

    /// <param name="grace">For how long after the client's last byte its FIN does not give the request up.</param>
    /// <returns>Whether the client has gone already.</returns>
    public bool BeginRequest(TimeSpan grace)
    {
        lock (_lock)
        {
            (_isServing, _grace) = (true, grace);
            Received();
            return _hasEnded && grace == TimeSpan.Zero;
        }
    }

    public void EndRequest() => _isServing = false;

    public void Received()
    {
        if (_grace > TimeSpan.Zero)
        {
            Volatile.Write(ref _since, time.GetTimestamp());
        }
    }

    /// <summary>The FIN has come. Between requests it is left to who reads: a request may be in front of it.</summary>
    /// <returns>Whether the client has gone.</returns>
    public bool Ended()
    {
        lock (_lock)
        {
            _hasEnded = true;
            return _isServing && time.GetElapsedTime(_since) >= _grace;
        }
    }
}
