using Konsul.Mesh.Http.Http2;
using Konsul.Mesh.Proxy.Core.Clusters.Dialing;

namespace Konsul.Mesh.Proxy.Core.Inbound;

/// <summary>Finds out whether an app without a declared protocol accepts HTTP/2 with prior knowledge. It sends no request.</summary>
internal sealed class Http2Probe(Http2ConnectionPool pool, TimeProvider time)
{
    /// <summary>An HTTP/1.1 app logs each probe as a bad request, but may be replaced by an HTTP/2 app on the same port.</summary>
    public static readonly TimeSpan RetryInterval = TimeSpan.FromMinutes(1);

    private long _refusedAt = long.MinValue;

    public async ValueTask<bool> IsSupportedAsync(CancellationToken cancellation)
    {
        if (Volatile.Read(ref _refusedAt) is not long.MinValue and var refusedAt && time.GetElapsedTime(refusedAt) < RetryInterval)
        {
            return false;
        }

        try
        {
            await pool.EnsureConnectedAsync(cancellation);
            return true;
        }
        catch (HttpIOException e) when (e.HttpRequestError == HttpRequestError.InvalidResponse)
        {
            Volatile.Write(ref _refusedAt, time.GetTimestamp());
            return false;
        }
        catch (Exception e) when (e is IOException or DialException or OperationCanceledException)
        {
            // Says nothing about the protocol: the app may be restarting.
            return false;
        }
    }
}
