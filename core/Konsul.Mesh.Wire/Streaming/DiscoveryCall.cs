using Grpc.Core;
using Konsul.Mesh.Net;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Wire.Streaming;

/// <summary>One discovery stream and its keepalive probes: empty requests that the server echoes. One reader; any writers.</summary>
internal sealed class DiscoveryCall(AsyncDuplexStreamingCall<DeltaRequest, DeltaResponse> call, DiscoveryClientOptions options)
    : IDisposable
{
    private static readonly TimeSpan SettingsPoll = TimeSpan.FromSeconds(1);

    private readonly SemaphoreSlim _writeLock = new(1);
    private TaskCompletionSource<bool?> _echo = NewEcho();
    private volatile ITimer? _idle;

    /// <returns>Null at the end of the stream.</returns>
    /// <exception cref="TimeoutException">The server stayed silent after a probe.</exception>
    public async Task<DeltaResponse?> ReadAsync()
    {
        if (!await MoveNextAsync())
            return null;
        var response = call.ResponseStream.Current;
        if (response is { Type: ResourceType.Unspecified, Revisions: null })
            Interlocked.Exchange(ref _echo, NewEcho()).SetResult(response.HasHasLeader ? response.HasLeader : null);
        return response;
    }

    public Task SendAsync(DeltaRequest request) => WriteAsync(request).WaitAsync(options.ProbeTimeout, options.Time);

    /// <returns>Whether the server has a leader; null if it does not say, or the stream ends first.</returns>
    public async Task<bool?> ProbeAsync()
    {
        var echo = Volatile.Read(ref _echo).Task;

        // The reader reports a failed stream.
        await WriteAsync(new DeltaRequest()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return await echo;
    }

    public void PostponeProbe(TimeSpan atLeast) =>
        _idle?.Change(atLeast > options.ProbeInterval ? atLeast : options.ProbeInterval, Timeout.InfiniteTimeSpan);

    /// <summary>Sends <see cref="DiscoveryClientOptions.SettingErrors"/> whenever they change, until cancelled.</summary>
    public async Task ReportSettingsAsync(CancellationToken cancellation)
    {
        if (options.SettingErrors is not { } errors)
            return;

        // Polling may read files, which must not delay the configuration.
        await Task.Yield();
        for (var sent = new SettingsReport(); !cancellation.IsCancellationRequested;)
        {
            var report = SettingsMapping.ToWire(errors());
            if (!report.Equals(sent))
                await WriteAsync(new DeltaRequest { Settings = report }).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            sent = report;
            await Task.Delay(SettingsPoll, options.Time.OnSharedTick(), cancellation)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public void Dispose()
    {
        call.Dispose();
        _echo.TrySetResult(null);
    }

    private static TaskCompletionSource<bool?> NewEcho() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private async Task<bool> MoveNextAsync()
    {
        var next = call.ResponseStream.MoveNext(CancellationToken.None);
        if (!next.IsCompleted)
        {
            var idle = new TaskCompletionSource();
            using var timer = _idle = options.Time.OnSharedTick().CreateTimer(
                static s => ((TaskCompletionSource)s!).TrySetResult(), idle, options.ProbeInterval, Timeout.InfiniteTimeSpan);
            await Task.WhenAny(next, idle.Task);
        }

        if (!next.IsCompleted)
        {
            // The timeout starts before the probe is sent, so that it also covers a blocked write.
            next = next.WaitAsync(options.ProbeTimeout, options.Time);
            _ = ProbeAsync();
        }

        try
        {
            return await next;
        }
        catch (TimeoutException)
        {
            var silence = options.ProbeInterval + options.ProbeTimeout;
            throw new TimeoutException($"Keepalive timeout: no message from the server for {silence.TotalSeconds:0} s.");
        }
    }

    private async Task WriteAsync(DeltaRequest request)
    {
        await _writeLock.WaitAsync();
        try
        {
            await call.RequestStream.WriteAsync(request);
        }
        catch (Exception e) when (e is IOException or HttpRequestException or InvalidOperationException)
        {
            // The stream has ended. The next read reports its status, which may be the server's reason for rejecting this proxy.
        }
        finally
        {
            _writeLock.Release();
        }
    }
}
