using Konsul.Mesh.TestKit.Processes;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy.Core.Tests;

/// <summary>The budget of one engine in this process, under <see cref="ProxyLimits.Default"/>, and the monitor that it needs.</summary>
/// <remarks>This process holds many engines and tests, so the gauge always shows a proxy that has just started.</remarks>
internal sealed class EngineMemory : IAsyncDisposable
{
    /// <summary>The gauge does not move, so readings only have to forget the closed sockets.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    private readonly PeriodicTimer _samples = new(Interval);
    private readonly Task _monitoring = Task.CompletedTask;

    /// <param name="arguments">Those of konsul-proxy, or only its verb.</param>
    public EngineMemory(params string[] arguments)
    {
        if (ProxyLimits.Default.MebibytesFor(arguments) is { } mebibytes)
        {
            var collector = new Collector(new StartedProxy(), Budget.Pool, TimeProvider.System);
            var monitor = new BufferMonitor((long)mebibytes << 20, Budget, collector);
            monitor.Sample(TimeSpan.Zero);
            _monitoring = MonitorAsync(monitor);
        }
    }

    public BufferBudget Budget { get; } = new();

    public async ValueTask DisposeAsync()
    {
        _samples.Dispose();
        await _monitoring;
    }

    private async Task MonitorAsync(BufferMonitor monitor)
    {
        // Not in the test's context, whose few threads may all be busy.
        while (await _samples.WaitForNextTickAsync().ConfigureAwait(false))
        {
            monitor.Sample(Interval);
        }
    }

    private sealed class StartedProxy : IProcessMemory
    {
        public long PrivateBytes() => 27 << 20;

        public void ReleaseUnused()
        {
            // A forced collection would pause the other tests.
        }
    }
}
