using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Net;
using Konsul.Mesh.Telemetry.Conditions;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Control;

/// <summary>
/// Accepts a server only if it proves a server SPIFFE ID under the pinned roots. Roots come from --ca-cert and the cache, or else from the
/// first server that responds. Root rotation and changes to --ca-cert update them.
/// </summary>
internal sealed class ServerTrust
{
    public const string CacheFix = "Make the cache directory writable, or free space on its disk. Until then, a restart needs a server.";

    private static readonly EqualityComparer<ReadOnlyMemory<byte>> RootComparer =
        EqualityComparer<ReadOnlyMemory<byte>>.Create((a, b) => a.Span.SequenceEqual(b.Span), root => root.Length);

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan LogInterval = TimeSpan.FromSeconds(30);

    private readonly Lock _saving = new();
    private readonly CacheWrites _cacheWrites = new();
    private readonly string? _path;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly Condition _caching;
    private volatile TrustBundle? _pinned;
    private TrustBundle? _given;
    private volatile bool _isUnsaved;
    private long? _loggedAt;

    public ServerTrust(TrustBundle? given, string? cacheDirectory, TimeProvider time, ILogger log)
    {
        (_time, _log) = (time, log);
        _caching = new Condition(log, "cache", CacheFix);
        _path = cacheDirectory is null ? null : Path.Combine(cacheDirectory, "server-roots.pem");
        _pinned = ReadCache();
        if (given is not null)
        {
            Reload(given);
        }
    }

    /// <summary>Why the last server's certificate was rejected; null if it was accepted.</summary>
    public string? LastRefusal { get; private set; }

    /// <summary>Null until roots have been loaded or pinned on first use.</summary>
    public TrustBundle? Pinned => _pinned;

    /// <summary>Returns why the certificate is not a valid server certificate, or null.</summary>
    public string? Refusal(X509Certificate? certificate, X509Chain? chain, TrustBundle bundle)
    {
        var result = SvidVerifier.For(bundle).Verify(
            certificate as X509Certificate2, chain?.ChainPolicy.ExtraStore, _time.GetUtcNow(), SvidUsage.Server);
        return !result.Accepted ? result.Reason : result.Id.IsServer ? null : $"The peer identity {result.Id} is not a server identity.";
    }

    /// <summary>The TLS validation callback. Rejects every certificate until roots are pinned.</summary>
    public bool Validate(object sender, X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors)
    {
        if (_pinned is not { } bundle)
        {
            return false;
        }

        var refusal = LastRefusal = Refusal(certificate, chain, bundle);
        if (refusal is not null && (_loggedAt is not { } last || _time.GetElapsedTime(last) >= LogInterval))
        {
            _loggedAt = _time.GetTimestamp();
            _log.LogError("Rejected the server certificate: {Reason}", refusal);
        }

        return refusal is null;
    }

    /// <summary>Pins roots at first contact, and follows the rotation of the same trust domain; roots of another one change nothing.</summary>
    public void Pin(TrustBundle bundle)
    {
        if (_pinned is { } old && (old.TrustDomain != bundle.TrustDomain || (SameRoots(old, bundle) && !_isUnsaved)))
        {
            return;
        }

        lock (_saving)
        {
            _pinned = bundle;
            WriteCache(bundle);
        }
    }

    /// <summary>
    /// Takes the roots of a changed --ca-cert. The file may lag behind the pushed bundle, so within one trust domain it only adds roots;
    /// the next pushed bundle removes the retired ones.
    /// </summary>
    public void Reload(TrustBundle given)
    {
        if (_given is { } before && SameRoots(before, given))
        {
            return;
        }

        _given = given;
        _pinned = _pinned is { } pinned && pinned.TrustDomain == given.TrustDomain
            ? new TrustBundle(given.TrustDomain, [.. given.Roots.Union(pinned.Roots, RootComparer)])
            : given;
    }

    /// <summary>Retries a failed save, and once more when canceled: without the current roots, a restart trusts no server.</summary>
    public async Task RetrySavesAsync(CancellationToken cancellation)
    {
        do
        {
            await Task.Delay(RetryInterval, _time.OnSharedTick(), cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            lock (_saving)
            {
                if (_isUnsaved)
                {
                    WriteCache(_pinned!);
                }
            }
        }
        while (!cancellation.IsCancellationRequested);
    }

    private static bool SameRoots(TrustBundle a, TrustBundle b) =>
        a.Roots.Length == b.Roots.Length && a.Roots.Zip(b.Roots).All(pair => pair.First.Span.SequenceEqual(pair.Second.Span));

    private TrustBundle? ReadCache()
    {
        try
        {
            return _path is not null && File.Exists(_path) ? RootsFile.Parse(File.ReadAllText(_path)) : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException or InvalidDataException)
        {
            _log.LogWarning("Ignoring the cached CA roots in {Path}: {Reason}", _path, e.Message);
            return null;
        }
    }

    private void WriteCache(TrustBundle bundle)
    {
        if (_path is { } path)
        {
            _cacheWrites.Run(() => Save(path, bundle));
        }
    }

    private void Save(string path, TrustBundle bundle)
    {
        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            PrivateFiles.Replace(path, file => file.Write(Encoding.ASCII.GetBytes(RootsFile.ToPem(bundle))));
            _isUnsaved = false;
            _caching.Clear();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _log.Log(_isUnsaved ? LogLevel.Debug : LogLevel.Warning, "Cannot cache the CA roots in {Path}: {Reason}", path, e.Message);
            _isUnsaved = true;
            _caching.Set($"Cannot cache the CA roots in {path}: {e.Message}");
        }
    }
}
