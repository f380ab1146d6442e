using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Net;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Telemetry.Conditions;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Startup;

/// <summary>
/// The operator's certificate, key and client CAs for the HTTPS listener. The files are polled by content, since Kubernetes replaces
/// them by swapping a link. Open connections keep what they negotiated.
/// </summary>
internal sealed class HttpsCredentials : IDisposable
{
    public static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(5);
    private const int MaxFileLength = 1024 * 1024;

    private readonly HttpsSettings _settings;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly Condition _reload;
    private readonly ITimer _poll;
    private readonly Lock _reloading = new();
    private volatile Identity? _identity;
    private volatile ClientCas? _clientCas;
    private string? _lastError;

    /// <exception cref="StartupException">A file is missing or invalid (65).</exception>
    public HttpsCredentials(HttpsSettings settings, TimeProvider time, ILogger<HttpsCredentials> log)
    {
        (_settings, _time, _log) = (settings, time, log);
        _reload = new Condition(log, "tls-reload", "Put a valid certificate and its key in the files. No restart is needed.");
        if (Load() is { } error)
            throw new StartupException(ExitCode.BadFile, error);
        _poll = time.CreateTimer(_ => Reload(), null, PollInterval, PollInterval);
    }

    /// <param name="meshCertificate">Served if the operator gave no certificate.</param>
    public SslServerAuthenticationOptions Handshake(Func<SslStreamCertificateContext> meshCertificate)
    {
        var options = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = _identity?.Context ?? meshCertificate(),

            // A resumed session would outlive the removal of its CA.
            AllowTlsResume = false,
        };
        if (_clientCas is not { Certificates: var trusted })
            return options;

        options.ClientCertificateRequired = true;
        options.ServerCertificateContext = ClientCaNames.Add(options.ServerCertificateContext, trusted);
        options.CertificateChainPolicy = ChainPolicies.Trusting(trusted);
        options.RemoteCertificateValidationCallback = (_, certificate, chain, _) => Accepts(certificate, chain);
        return options;
    }

    /// <summary>Reads the files again. What is invalid is logged once, and its previous version stays in use.</summary>
    /// <returns>The error, or null.</returns>
    public string? Reload()
    {
        lock (_reloading)
        {
            var error = Load();
            if (error is not null && error != _lastError)
                _log.LogError("TLS reload failed; keeping the previous version: {Reason}", error);
            _reload.Update(error is null ? null : $"The HTTPS files cannot be reloaded, so their previous version stays in use: {error}");
            return _lastError = error;
        }
    }

    public void Dispose() => _poll.Dispose();

    private bool Accepts(X509Certificate? certificate, X509Chain? chain)
    {
        if (certificate is null || chain is null)
        {
            _log.LogDebug("Rejected an HTTPS client without a certificate");
            return false;
        }

        if (TrustAnchors.IsAnchored(chain))
            return true;

        var status = chain.ChainStatus.Aggregate(X509ChainStatusFlags.NoError, (all, s) => all | s.Status);
        _log.LogDebug("Rejected the HTTPS client certificate {Subject}: {Reason}", DisplayText.Of(certificate.Subject, 256), status);
        return false;
    }

    /// <summary>Loads both parts independently, so that a bad certificate cannot keep a removed CA trusted.</summary>
    private string? Load()
    {
        var identity = Try($"the TLS certificate {_settings.CertificateFile} and key {_settings.KeyFile}", LoadIdentity);
        var clientCas = Try($"the TLS client CAs from {_settings.ClientCaPath}", LoadClientCas);
        return identity is not null && clientCas is not null ? $"{identity}; {clientCas}" : identity ?? clientCas;
    }

    private static string? Try(string what, Action load)
    {
        try
        {
            load();
            return null;
        }
        catch (Exception e) when (
            e is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException or NotSupportedException)
        {
            return $"cannot load {what}: {e.Message.TrimEnd('.')}";
        }
    }

    private void LoadIdentity()
    {
        if (_settings is not { CertificateFile: { } certificateFile, KeyFile: { } keyFile })
            return;
        var (chainPem, keyPem) = (Read(certificateFile), Read(keyFile));
        if (_identity?.ChainPem == chainPem && _identity.KeyPem == keyPem)
            return;

        var chain = Certificates(chainPem);
        var leaf = WithKey(chainPem, keyPem);
        if (leaf.Extensions.OfType<X509EnhancedKeyUsageExtension>().Any(e => !AllowsServers(e)))
            throw new CryptographicException("the certificate's extended key usage does not include serverAuth");

        // At startup there is nothing to fall back on, and refusing would take Raft and the proxies down as well.
        var expiry = leaf.NotAfter.ToUniversalTime();
        var expired = expiry <= _time.GetUtcNow().UtcDateTime;
        if (expired && _identity is not null)
            throw new CryptographicException(FormattableString.Invariant($"the certificate expired at {expiry:u}"));

        _identity = new Identity(chainPem, keyPem, TlsCertificate.CreateContext(leaf, [.. chain.Skip(1)]));
        if (expired)
            _log.LogError("The TLS certificate {File} expired at {Expiry:u}; clients will reject it", certificateFile, expiry);
        else
            _log.LogInformation("Loaded the TLS certificate {File}, valid until {Expiry:u}", certificateFile, expiry);
    }

    private void LoadClientCas()
    {
        if (_settings.ClientCaPath is not { } path)
            return;
        string[] files = Directory.Exists(path) ? [.. Directory.GetFiles(path).Order(StringComparer.Ordinal)] : [path];
        var pem = string.Join('\n', files.Select(Read));
        if (_clientCas?.Pem == pem)
            return;
        _clientCas = new ClientCas(pem, Certificates(pem));
        _log.LogInformation("Loaded {Count} client CA certificates from {Path}", _clientCas.Certificates.Count, path);
    }

    private static bool AllowsServers(X509EnhancedKeyUsageExtension usage) =>
        usage.EnhancedKeyUsages.Cast<Oid>().Any(oid => oid.Value is "1.3.6.1.5.5.7.3.1" or "2.5.29.37.0");

    private static X509Certificate2 WithKey(string chainPem, string keyPem)
    {
        if (!keyPem.Contains("PRIVATE KEY-----", StringComparison.Ordinal))
            throw new CryptographicException("no PEM private key found");
        if (keyPem.Contains("BEGIN ENCRYPTED", StringComparison.Ordinal) || keyPem.Contains("4,ENCRYPTED", StringComparison.Ordinal))
            throw new CryptographicException("the private key is encrypted; decrypt it with \"openssl pkey\"");
        try
        {
            return PemText.ReadCertificate(chainPem, keyPem);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw new CryptographicException("the private key is not the RSA or ECDSA key of the file's first certificate", e);
        }
    }

    /// <summary>The import skips damaged blocks, which would turn a half-written file into a shorter chain.</summary>
    private static X509Certificate2Collection Certificates(string pem)
    {
        var certificates = new X509Certificate2Collection();
        certificates.ImportPem(pem);
        if (certificates.Count < pem.AsSpan().Count("-----BEGIN CERTIFICATE-----"))
            throw new CryptographicException("a PEM certificate is truncated or malformed");
        return certificates.Count > 0 ? certificates : throw new CryptographicException("no PEM certificate found");
    }

    private static string Read(string path)
    {
        using var reader = File.OpenText(path);
        var text = new System.Text.StringBuilder();
        Span<char> chunk = stackalloc char[1024];
        while (reader.Read(chunk) is > 0 and var read)
        {
            if (text.Append(chunk[..read]).Length > MaxFileLength)
                throw new IOException($"{path} is larger than 1 MiB");
        }

        return text.ToString();
    }

    private sealed record Identity(string ChainPem, string KeyPem, SslStreamCertificateContext Context);

    private sealed record ClientCas(string Pem, X509Certificate2Collection Certificates);
}
