using System.Net;
using System.Net.Sockets;
using System.Runtime.Versioning;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Transport.Sockets;

/// <summary>Connects the socket of a <see cref="LoopStream"/>.</summary>
[SupportedOSPlatform("linux")]
internal sealed class LoopConnect(LoopStream stream, SocketAddress address, bool isImmediate) : LoopOperation
{
    protected override bool IsBatchable => !isImmediate;

    public ValueTask ConnectAsync(CancellationToken cancellation) =>
        !TryFinish(cancellation, out var result) ? new ValueTask(this, Token)
        : result >= 0 ? default
        : ValueTask.FromException(FailureOf(result));

    protected override int Attempt()
    {
        var result = Connect();

        // Within one host the handshake is over when the first call returns.
        return (result == -Libc.InProgress ? Connect() : result) switch
        {
            -Libc.IsConnected => 0,
            -Libc.InProgress or -Libc.Already => -Libc.Again,

            // Only a Unix socket with a full backlog returns this, and no event would signal free space.
            -Libc.Again => -Libc.Refused,
            var other => other,
        };
    }

    protected override void WaitsForReadiness() => stream.Watch(Readiness.Output);

    protected override Exception Failure(SocketError error) => new SocketException((int)error);

    private int Connect() => Libc.Connect(stream.Handle, address.Buffer.Span[..address.Size]);
}
