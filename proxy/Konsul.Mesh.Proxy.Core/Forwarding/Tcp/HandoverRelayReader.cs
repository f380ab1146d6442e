using System.Buffers;
using Konsul.Mesh.Transport.Connections;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Tcp;

/// <summary>
/// Reads an upgraded connection. The HTTP parser's input may hold bytes that followed the request, and has a receive pending. This reader
/// delivers both, and from then on leaves the reading to that of an ordinary TCP relay.
/// </summary>
/// <param name="createDirect">Makes a reader for <see cref="StreamConnection.InputStream"/>.</param>
internal sealed class HandoverRelayReader(StreamConnection connection, Func<IRelayReader> createDirect) : IRelayReader
{
    private Func<IRelayReader>? _createDirect = createDirect;
    private byte[] _prefetched = [];
    private IRelayReader? _direct;

    public ReadOnlySpan<byte> Chunk => _direct is null ? _prefetched : _direct.Chunk;

    public ValueTask<int> ReadAsync(CancellationToken cancellation)
    {
        if (_createDirect is not null && connection.TryDetachInput())
        {
            _direct = _createDirect();
            _createDirect = null;
            _prefetched = [];
            connection.ReleaseOutput();
        }

        return _direct?.ReadAsync(cancellation) ?? ReadPrefetchedAsync(cancellation);
    }

    public ValueTask WriteToAsync(Stream destination, CancellationToken cancellation) =>
        _direct?.WriteToAsync(destination, cancellation) ?? destination.WriteAsync(_prefetched, cancellation);

    public void Dispose() => _direct?.Dispose();

    private async ValueTask<int> ReadPrefetchedAsync(CancellationToken cancellation)
    {
        while (true)
        {
            var result = await connection.Input.ReadAsync(cancellation);
            _prefetched = result.Buffer.ToArray();
            connection.Input.AdvanceTo(result.Buffer.End);

            // Kestrel cancels a pending read when it shuts down, which does not end a tunnel.
            if (_prefetched.Length > 0 || result.IsCompleted)
            {
                return _prefetched.Length;
            }
        }
    }
}
