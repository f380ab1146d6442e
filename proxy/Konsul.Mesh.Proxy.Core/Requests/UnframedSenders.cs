using System.Collections.Immutable;

namespace Konsul.Mesh.Proxy.Core.Requests;

/// <summary>
/// Lets an HTTP client in this process hand its gRPC calls for one origin to the engine without HTTP/2 framing. The engine lists the
/// client's open HTTP/2 connections here, and serves such a call as if it had arrived on one of them. Thread-safe.
/// </summary>
public sealed class UnframedSenders
{
    private ImmutableArray<IUnframedSender> _open = [];

    /// <returns>Null if the request must travel on a connection. Its content is then untouched.</returns>
    public Task<HttpResponseMessage>? TrySendAsync(HttpRequestMessage request, CancellationToken cancellation)
    {
        foreach (var sender in _open)
        {
            if (sender.TrySendAsync(request, cancellation) is { } sending)
            {
                return sending;
            }
        }

        return null;
    }

    internal void Add(IUnframedSender sender) => ImmutableInterlocked.Update(ref _open, open => open.Add(sender));

    internal void Remove(IUnframedSender sender) => ImmutableInterlocked.Update(ref _open, open => open.Remove(sender));
}
