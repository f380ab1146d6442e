using System.Runtime.Versioning;
using Konsul.Mesh.Hosting;
using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Xds.Serving;
using Konsul.Mesh.Proxy.Xds.Translation;
using Konsul.Mesh.Wire.Streaming;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Sidecar.Secrets;

/// <summary>Keeps the files of <c>konsul-proxy xds</c> current. One rename replaces the certificate and its key.</summary>
[UnsupportedOSPlatform("windows")]
internal sealed class BootstrapDirectory(string path, UnixFileMode mode, WorkloadState state, ProgramContext context, ILogger log)
{
    /// <summary>Also restores files that a cleaner has deleted.</summary>
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(5);

    private readonly SecretFiles _files = new(path, mode);
    private readonly ReadinessCondition _written = context.Readiness.Add("bootstrap", "the files are not written yet");
    private volatile string? _error;

    public IEnumerable<SettingError> Errors => _error is { } error ? [new(SettingError.Secrets, $"--dir {path}", error)] : [];

    public async Task RunAsync(CancellationToken cancellation)
    {
        WorkloadIdentity? encoded = null;
        Dictionary<string, byte[]>? contents = null;
        while (!cancellation.IsCancellationRequested)
        {
            var changed = state.Changed;
            if (state.Identity is { } identity && identity != encoded)
                (encoded, contents) = (identity, Bootstrap.Files(path, identity));
            if (contents is not null)
                Write(contents);
            await Pause.UntilAsync(changed, RetryInterval, context.Time.OnSharedTick(), cancellation)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private void Write(Dictionary<string, byte[]> contents)
    {
        try
        {
            _files.Prune("");
            _files.Write("", contents, name => throw new IOException($"{name} is not a file of this program; remove it."));
            if (!File.Exists(Path.Join(path, Bootstrap.SocketName)))
                throw new IOException($"{Bootstrap.SocketName} was deleted; restart konsul-proxy.");
            _error = null;
            _written.Met();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            if (_error is null)
                log.LogError("Cannot write to {Directory}: {Reason}", path, e.Message);
            _error = e.Message;
        }
    }
}
