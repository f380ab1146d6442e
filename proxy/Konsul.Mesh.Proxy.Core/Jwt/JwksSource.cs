using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Konsul.Mesh.Jwt;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.ClientState;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Jwt;

/// <summary>
/// The current keys of one JWT provider: inline, from a file that is polled, or from a URL. When a refresh fails, the last keys stay in
/// use for an hour, so that a short outage is survived and a withdrawn key does not live forever.
/// </summary>
internal sealed class JwksSource : IDisposable
{
    /// <summary>Callers choose the key IDs, so this limits the load that they can put on the provider.</summary>
    public static readonly TimeSpan MinRefreshInterval = TimeSpan.FromSeconds(5);

    /// <summary>Polling also follows the symbolic links that Kubernetes swaps in a mounted volume.</summary>
    public static readonly TimeSpan FilePollInterval = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan MaxStale = TimeSpan.FromHours(1);
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan DefaultCacheDuration = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan DefaultBaseBackoff = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan DefaultMaxBackoff = TimeSpan.FromMinutes(1);

    private readonly string _provider;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly CancellationTokenSource _stop = new();
    private readonly JwksRoom _room;
    private readonly SharedAllowance.Account _keyBytes;
    private volatile JwtKeySet? _keys;
    private volatile TaskCompletionSource? _refreshRequested;
    private byte[] _loadedHash = [];
    private volatile SettingError? _lastError;
    private long _loadedAt;

    public JwksSource(string provider, JsonWebKeySetConfig config, TimeProvider time, TokenMetrics metrics, ILogger log, JwksRoom room)
    {
        (_provider, Config, _time, _log) = (provider, config, time, log);
        _room = room;
        _keyBytes = room.Keys.Open();
        _ = config switch
        {
            { Remote: { } remote } => FollowUrlAsync(remote, metrics, _stop.Token),
            { Local.Filename: { Length: > 0 } file } => FollowFileAsync(file, _stop.Token),
            { Local: { } local } => TryLoadAsync(() => Task.FromResult(Convert.FromBase64String(local.Jwks)), TimeSpan.Zero),
            _ => Task.CompletedTask,
        };
    }

    public JsonWebKeySetConfig Config { get; }

    /// <summary>Null while there are none. The instance changes only when the JWKS does.</summary>
    public JwtKeySet? Keys => _keys;

    /// <summary>Null unless the last load failed.</summary>
    public SettingError? Error => _lastError is { } error ? error with { FailsCalls = Keys is null } : null;

    /// <summary>Fetches a remote JWKS before its cache duration ends, at most once per <see cref="MinRefreshInterval"/>.</summary>
    public void RequestRefresh() => _refreshRequested?.TrySetResult();

    public void Dispose()
    {
        _stop.Cancel();
        _stop.Dispose();
        _keyBytes.Dispose();
    }

    /// <summary>The first read completes synchronously, so the keys are in place before the first request.</summary>
    private async Task FollowFileAsync(string file, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            await TryLoadAsync(() => Task.FromResult(ReadFile(file)), FilePollInterval);
            await Task.Delay(FilePollInterval, _time.OnSharedTick(), stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task FollowUrlAsync(RemoteKeySet remote, TokenMetrics metrics, CancellationToken stop)
    {
        static TimeSpan Or(TimeSpan? value, TimeSpan fallback) => value > TimeSpan.Zero ? value.Value : fallback;
        var cache = Or(remote.CacheDuration, DefaultCacheDuration);
        var baseBackoff = Or(remote.RetryPolicy?.RetryPolicyBackOff?.BaseInterval, DefaultBaseBackoff);
        var maxBackoff = Or(remote.RetryPolicy?.RetryPolicyBackOff?.MaxInterval, DefaultMaxBackoff);
        var failures = 0;
        while (!stop.IsCancellationRequested)
        {
            var requested = _refreshRequested = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            var loaded = await TryLoadAsync(() => FetchAsync(remote, stop), cache);
            metrics.Fetches(_provider, loaded).Inc();

            failures = loaded ? 0 : failures + 1;
            var wait = loaded ? cache : ExponentialBackoff.Delay(failures, baseBackoff, maxBackoff);
            var atLeast = wait < MinRefreshInterval ? wait : MinRefreshInterval;
            await Task.Delay(atLeast, _time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await requested.Task.WaitAsync(wait - atLeast, _time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<bool> TryLoadAsync(Func<Task<byte[]>> read, TimeSpan interval)
    {
        try
        {
            var text = await read();
            var hash = SHA256.HashData(text);
            if (!hash.AsSpan().SequenceEqual(_loadedHash))
            {
                var keys = text.Length > 0 ? JwtKeySet.Parse(text) : throw new FormatException("the JWKS is empty");
                Replace(keys, hash);
                if (keys.Skipped.Count > 0)
                    _log.LogWarning("Ignoring unsupported keys of JWT provider {Provider}: {Keys}", _provider, keys.Skipped);
            }

            (_loadedAt, _lastError) = (_time.GetTimestamp(), null);
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException or HttpRequestException
            or TimeoutException or OperationCanceledException or CryptographicException or InvalidOperationException
            or NotSupportedException or ArgumentException or NoRoomException)
        {
            if (e.Message != _lastError?.Reason && !_stop.IsCancellationRequested)
                _log.LogWarning("Failed to load the JWKS of JWT provider {Provider}: {Reason}", _provider, e.Message);
            var kind = e is NoRoomException ? SettingError.Memory : SettingError.Jwks;
            _lastError = new SettingError(kind, $"the JWKS of the JWT provider {_provider}", e.Message) { JwtProvider = _provider };
            if (_keys is not null && _time.GetElapsedTime(_loadedAt) > interval + MaxStale)
            {
                _keyBytes.Release(_keys.Bytes);
                (_keys, _loadedHash) = (null, []);
            }

            return false;
        }
    }

    private void Replace(JwtKeySet keys, byte[] hash)
    {
        var growth = keys.Bytes - (_keys?.Bytes ?? 0);
        if (!_keyBytes.TryTake(growth))
            throw new NoRoomException(_room.Bounds.Leaves($"{_room.Bounds.SigningKeyBytes / 1024} KiB of keys from all providers"));
        (_keys, _loadedHash) = (keys, hash);
    }

    /// <summary>As UTF-8, also if the file has another byte order mark.</summary>
    private byte[] ReadFile(string file)
    {
        using var stream = File.OpenRead(file);
        if (stream.CanSeek && stream.Length > _room.Bounds.JwksFileBytes)
            throw new NoRoomException(_room.Bounds.Leaves($"a file of {_room.Bounds.JwksFileBytes / 1024} KiB"));
        using var reader = new StreamReader(stream);
        return Encoding.UTF8.GetBytes(reader.ReadToEnd());
    }

    private async Task<byte[]> FetchAsync(RemoteKeySet remote, CancellationToken stop)
    {
        await _room.Downloads.WaitAsync(stop);
        try
        {
            return await DownloadAsync(remote, stop);
        }
        finally
        {
            _room.Downloads.Release();
        }
    }

    private async Task<byte[]> DownloadAsync(RemoteKeySet remote, CancellationToken stop)
    {
        var timeout = remote.RequestTimeoutMs > 0 ? TimeSpan.FromMilliseconds(remote.RequestTimeoutMs) : DefaultTimeout;
        var tls = new SslClientAuthenticationOptions().Trusting(RootsOf(remote.JwksCluster?.TlsCertificates));
        using var fetcher = new JwksFetcher(tls, useProxy: true, timeout, _time);
        return await fetcher.GetBytesAsync(new Uri(remote.Uri), stop);
    }

    /// <summary>Null for the system's roots.</summary>
    private static X509Certificate2Collection? RootsOf(JwksTlsCertificates? configured)
    {
        if (configured is null)
            return null;

        var roots = new X509Certificate2Collection();
        roots.ImportPem(configured.TrustedCa switch
        {
            { InlineString.Length: > 0 } ca => ca.InlineString,
            { InlineBytes.Length: > 0 } ca => Encoding.UTF8.GetString(Convert.FromBase64String(ca.InlineBytes)),
            { Filename.Length: > 0 } ca => File.ReadAllText(ca.Filename),
            _ => throw new NotSupportedException("TLSCertificates must set TrustedCA.InlineString, InlineBytes or Filename"),
        });
        return roots;
    }

    private sealed class NoRoomException(string message) : Exception(message);
}
