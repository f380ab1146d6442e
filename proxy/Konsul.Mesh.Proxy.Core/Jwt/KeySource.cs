using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Tokens;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Jwt;

/// <summary>
/// The keys of one provider: given, read once, or fetched and renewed. Without keys no token is good; keys that cannot be renewed count for an hour
/// longer, so that a provider may be away for a while but a key that it has withdrawn does not live for ever.
/// </summary>
internal sealed class KeySource : IDisposable
{
    private const int MaxBytes = 1024 * 1024;
    private static readonly TimeSpan Grace = TimeSpan.FromHours(1);
    private static readonly TimeSpan DefaultCache = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan FirstPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LongestPause = TimeSpan.FromMinutes(1);
    private readonly string _provider;
    private readonly TimeProvider _time;
    private readonly TokenMetrics _metrics;
    private readonly ILogger _log;
    private readonly CancellationTokenSource _stop = new();
    private volatile VerificationKeys? _keys;

    public KeySource(string provider, JsonWebKeySetConfig config, TimeProvider time, TokenMetrics metrics, ILogger log)
    {
        (_provider, Config, _time, _metrics, _log) = (provider, config, time, metrics, log);
        if (config.Remote is { } remote)
        {
            _ = RenewAsync(remote);
        }
        else if (config.Local is { } local)
        {
            TryTake(() => local.Filename.Length > 0 ? File.ReadAllText(local.Filename) : Encoding.UTF8.GetString(Convert.FromBase64String(local.Jwks)));
        }
    }

    public JsonWebKeySetConfig Config { get; }

    /// <summary>Null while there are none. They are left to the collector, since somebody may be asking them.</summary>
    public VerificationKeys? Keys => _keys;

    public void Dispose()
    {
        _stop.Cancel();
        _stop.Dispose();
    }

    private async Task RenewAsync(RemoteKeySet remote)
    {
        var stop = _stop.Token;
        var (cache, pause, fetched) = (remote.CacheDuration > TimeSpan.Zero ? remote.CacheDuration : DefaultCache, First(remote), _time.GetTimestamp());
        while (!stop.IsCancellationRequested)
        {
            var text = await FetchAsync(remote, stop).ConfigureAwait(false);
            var isGood = text is not null && TryTake(() => text);
            _metrics.Fetches(_provider, isGood).Increment();
            if (isGood)
            {
                (pause, fetched) = (First(remote), _time.GetTimestamp());
            }
            else if (_time.GetElapsedTime(fetched) > cache + Grace)
            {
                _keys = null;
            }

            await Task.Delay(isGood ? cache : pause, _time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            pause = isGood ? pause : Longer(remote, pause);
        }
    }

    private static TimeSpan First(RemoteKeySet remote) =>
        remote.RetryPolicy?.RetryPolicyBackOff is { BaseInterval.Ticks: > 0 } given ? given.BaseInterval : FirstPause;

    private static TimeSpan Longer(RemoteKeySet remote, TimeSpan pause)
    {
        var longest = remote.RetryPolicy?.RetryPolicyBackOff is { MaxInterval.Ticks: > 0 } given ? given.MaxInterval : LongestPause;
        return pause * 2 < longest ? pause * 2 : longest;
    }

    /// <returns>Null when there is no good answer.</returns>
    private async Task<string?> FetchAsync(RemoteKeySet remote, CancellationToken stop)
    {
        using var limit = new CancellationTokenSource(remote.RequestTimeoutMs > 0 ? TimeSpan.FromMilliseconds(remote.RequestTimeoutMs) : DefaultTimeout, _time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, stop);
        try
        {
            using var handler = new SocketsHttpHandler { AllowAutoRedirect = false, UseCookies = false, SslOptions = Trust(remote.JwksCluster?.TlsCertificates) };
            using var client = new HttpClient(handler) { MaxResponseContentBufferSize = MaxBytes };
            return await client.GetStringAsync(new Uri(remote.Uri), either.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException or IOException or FormatException or CryptographicException
            or InvalidOperationException or NotSupportedException or UnauthorizedAccessException)
        {
            if (!stop.IsCancellationRequested)
            {
                _log.LogWarning("The keys of {Provider} cannot be fetched: {Reason}", _provider, limit.IsCancellationRequested ? "no answer in time" : e.Message);
            }

            return null;
        }
    }

    /// <summary>The machine's own roots unless others are named, and then only those.</summary>
    private static SslClientAuthenticationOptions Trust(JwksTlsCertificates? given)
    {
        var options = new SslClientAuthenticationOptions();
        if (given is null)
        {
            return options;
        }

        var pem = given.TrustedCa switch
        {
            { InlineString.Length: > 0 } ca => ca.InlineString,
            { InlineBytes.Length: > 0 } ca => Encoding.UTF8.GetString(Convert.FromBase64String(ca.InlineBytes)),
            { Filename.Length: > 0 } ca => File.ReadAllText(ca.Filename),
            _ => throw new NotSupportedException("TLSCertificates must name a TrustedCA by InlineString, InlineBytes or Filename"),
        };
        options.CertificateChainPolicy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        options.CertificateChainPolicy.CustomTrustStore.ImportFromPem(pem);
        return options;
    }

    private bool TryTake(Func<string> text)
    {
        try
        {
            var keys = new VerificationKeys();
            keys.AddSet(text());
            _keys = keys.Count > 0 ? keys : throw new FormatException("there is no key for signatures");
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException or JsonException or InvalidOperationException
            or KeyNotFoundException or ArgumentException or CryptographicException)
        {
            _log.LogWarning("The keys of {Provider} cannot be read: {Reason}", _provider, e.Message);
            return false;
        }
    }
}
