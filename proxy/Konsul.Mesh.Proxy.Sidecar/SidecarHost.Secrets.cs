using System.Runtime.Versioning;
using Konsul.Mesh.Identity;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.Sidecar.Secrets;
using Konsul.Mesh.Wire.Streaming;

namespace Konsul.Mesh.Proxy.Sidecar;

internal sealed partial class SidecarHost
{
    /// <summary>Completes when requests to the servers carry the proxy's certificate and token.</summary>
    private readonly TaskCompletionSource _identified = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private SecretDelivery? _secrets;

    private IEnumerable<SettingError> SecretErrors => _secrets is not null && !OperatingSystem.IsWindows() ? _secrets.Errors : [];

    private IDisposable? CreateSecretDelivery() => _options.Secrets is { } options && !OperatingSystem.IsWindows()
        ? _secrets = new SecretDelivery(
            options,
            _options.SidecarFor ?? _options.Service!.Name,
            _hotRestart.HasParent,
            _context.Readiness,
            _context.Time,
            _context.Logging.Factory.CreateLogger(LogCategories.SecretDelivery))
        : null;

    [UnsupportedOSPlatform("windows")]
    private async Task DeliverSecretsAsync(SecretDelivery secrets, IdentityClient identity, DiscoveryClient discovery)
    {
        await _identified.Task.WaitAsync(_stop.Token);
        await secrets.RunAsync(new SecretClient(_servers, discovery, identity, _context.Time), _stop.Token);
    }
}
