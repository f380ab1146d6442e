using Konsul.Mesh.Hosting;
using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Sidecar.Joining;
using Konsul.Mesh.Proxy.Sidecar.Registration;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Sidecar;

/// <summary>
/// <c>POST /drain</c>, as a preStop hook sends it while the app still runs: callers are turned away, but the app keeps its upstreams.
/// With <c>?inboundonly</c> the proxy then runs until SIGTERM. Without, it exits once the app has closed its port.
/// </summary>
internal sealed class InboundDrain(ProgramContext context, SidecarState state, Func<ProxySnapshot> snapshot, TimeSpan timeout)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private int _isExiting;

    public Task HandleAsync(HttpContext http)
    {
        state.Withdraw();
        if (!http.Request.Query.ContainsKey("inboundonly") && Interlocked.Exchange(ref _isExiting, 1) == 0)
            _ = ExitAfterAppAsync();
        return PlainResponse.WriteAsync(http, "draining\n");
    }

    private async Task ExitAfterAppAsync()
    {
        var (time, started) = (context.Time, context.Time.GetTimestamp());
        try
        {
            // The last third of the timeout is left for requests in flight.
            while (snapshot() is { Gateway: null, Clusters.Count: > 0, Inbound: { } app }
                && (app.LocalPort > 0 || app.SocketPath is not null)
                && time.GetElapsedTime(started) < timeout * 2 / 3
                && await AppProbe.CheckAsync(app.LocalPort, app.SocketPath, time, context.Drain.Draining) is null)
            {
                await Task.Delay(PollInterval, time, context.Drain.Draining);
            }
        }
        finally
        {
            _ = context.Drain.StartAsync(TimeSpan.FromTicks(Math.Max((timeout - time.GetElapsedTime(started)).Ticks, 0)));
        }
    }
}
