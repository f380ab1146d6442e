using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Proxy.Core.Gateways.Ingress;

/// <summary>Pauses the uploads of TLS clients at <see cref="Pressure.Reset"/>. Their data then stays in their sockets.</summary>
internal sealed class UploadThrottle(BufferBudget budget, TimeProvider time)
{
    /// <summary>Longer than the monitor takes to reset a stalled socket, and shorter than the timeout of Kestrel's pings.</summary>
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(10);

    public async ValueTask PauseAsync(CancellationToken cancellation)
    {
        var loop = EventLoop.Current;
        budget.Refresh();
        for (var pause = FirstPause; pause < MaxPause && budget.Pressure == Pressure.Reset; pause *= 2)
        {
            await Task.Delay(pause, time, cancellation);
            await new LoopSwitch(loop);
        }
    }
}
