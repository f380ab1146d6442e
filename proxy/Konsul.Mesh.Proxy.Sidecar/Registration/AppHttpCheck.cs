using Konsul.Mesh.Proxy.Sidecar.Health;
using Konsul.Mesh.Proxy.Sidecar.Options;

namespace Konsul.Mesh.Proxy.Sidecar.Registration;

/// <summary>Adds --check-http to <see cref="AppProbe"/>. Requests run in the background, so a slow app delays no heartbeat.</summary>
internal sealed class AppHttpCheck(HttpCheckOptions options, string? socketPath = null)
{
    private Task<string?>? _request;
    private long? _sentAt;
    private string? _problem;
    private bool _hasResult;

    /// <returns>Why the app is unhealthy; null if it is healthy.</returns>
    public async Task<string?> CheckAsync(int port, TimeProvider time, CancellationToken cancellation)
    {
        if (await AppProbe.CheckAsync(port, socketPath, time, cancellation) is { } closed)
        {
            // An app that comes back is checked at once, and stays critical until it passes.
            (_request, _sentAt, _hasResult) = (null, null, true);
            return _problem = closed;
        }

        if (_request is null && (_sentAt is not { } sent || time.GetElapsedTime(sent) >= options.Interval))
        {
            _sentAt = time.GetTimestamp();
            _request = AppProber.OverSockets.RunAsync(options.Probe, "Konsul Health Check", time, cancellation);
        }

        // The first result is awaited, or a hot restart would register a healthy app as critical.
        if (_request is not null && (_request.IsCompleted || !_hasResult))
        {
            _problem = await _request is { } failure ? $"GET {options.Probe.Target.AbsolutePath}: {failure}" : null;
            (_request, _hasResult) = (null, true);
        }

        return _problem;
    }
}
