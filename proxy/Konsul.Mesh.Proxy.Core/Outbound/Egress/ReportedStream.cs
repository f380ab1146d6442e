using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Konsul.Mesh.Proxy.Core.AccessLogs;

namespace Konsul.Mesh.Proxy.Core.Outbound.Egress;

/// <summary>
/// A connection that the app in this process has made outside the mesh, with its bytes counted. It is a <see cref="NetworkStream"/>, from
/// which .NET's HTTP client takes the peer's address for its telemetry.
/// </summary>
internal sealed class ReportedStream : NetworkStream
{
    private readonly TcpSession _session;

    /// <summary>A session is not thread-safe, and a client may read, write and close at the same time.</summary>
    private readonly Lock _lock = new();
    private bool _hasEnded;

    public ReportedStream(Socket connected, TcpSession session)
        : base(connected, ownsSocket: true)
    {
        _session = session;
        session.Establish();
    }

    // NetworkStream leads the span overloads of a subclass to these two.
    public override int Read(byte[] buffer, int offset, int count) => CountFromHost(base.Read(buffer, offset, count));

    public override void Write(byte[] buffer, int offset, int count)
    {
        CountFromApp(count);
        base.Write(buffer, offset, count);
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        CountFromHost(await base.ReadAsync(buffer, cancellationToken).ConfigureAwait(false));

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        CountFromApp(buffer.Length);
        return base.WriteAsync(buffer, cancellationToken);
    }

    protected override void Dispose(bool disposing)
    {
        base.Dispose(disposing);
        lock (_lock)
        {
            // The finalizer also runs if the base constructor has thrown.
            if (disposing && !_hasEnded)
            {
                _hasEnded = true;
                _session.End();
            }
        }
    }

    private void CountFromApp(int count)
    {
        lock (_lock)
        {
            _session.AddReceived(count);
        }
    }

    private int CountFromHost(int count)
    {
        lock (_lock)
        {
            if (count > 0)
            {
                _session.AddSent(count);
            }
        }

        return count;
    }
}
