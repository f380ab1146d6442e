using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.Configuration;
using StackExchange.Redis;

namespace Konsul.Mesh.Proxy.Core.Redis;

/// <summary>Translates <see cref="RedisOptions"/> into the client's options.</summary>
internal sealed class RedisConfiguration
{
    private readonly RedisOptions _options;
    private readonly SlowNames _names;
    private readonly X509Certificate2Collection _trusted = [];

    /// <exception cref="CryptographicException">The CA file contains no valid certificate.</exception>
    public RedisConfiguration(RedisOptions options, TimeProvider time)
    {
        _options = options;
        _names = new SlowNames(options.Resolve, time);
        if (options.CaFile.Length > 0)
        {
            _trusted.ImportPemFile(options.CaFile);
            if (_trusted.Count == 0)
            {
                throw new CryptographicException($"{options.CaFile} contains no PEM certificate.");
            }
        }
    }

    public ConfigurationOptions ForServers(IEnumerable<string> addresses)
    {
        var configuration = Create(addresses, _options.User, _options.Password, "SENTINEL");
        configuration.DefaultDatabase = _options.Database;

        // Callers wait less, by a clock that allows for the proxy's own delays. After four times that long the client reconnects.
        configuration.AsyncTimeout = 4 * (int)_options.Timeout.TotalMilliseconds;
        return configuration;
    }

    public ConfigurationOptions ForSentinels()
    {
        var configuration = Create(_options.Addresses, _options.SentinelUser, _options.SentinelPassword, "CLUSTER");
        configuration.AsyncTimeout = Math.Max(500, (int)_options.Timeout.TotalMilliseconds);
        return configuration;
    }

    private ConfigurationOptions Create(IEnumerable<string> addresses, string user, string password, string unusedCommand)
    {
        var configuration = new ConfigurationOptions
        {
            AbortOnConnectFail = false,

            // For INFO.
            AllowAdmin = true,
            BacklogPolicy = BacklogPolicy.FailFast,
            ClientName = "konsul-proxy",

            // Without these extras the client sends nothing that the documented ACL denies.
            CommandMap = CommandMap.Create(["CONFIG", "SUBSCRIBE", "PUBLISH", "ECHO", unusedCommand], available: false),
            ConfigurationChannel = "",
            SetClientLibrary = false,
            TieBreaker = "",

            // The client keeps reconnecting in the background, so more initial attempts would only delay the reason for a failure.
            ConnectRetry = 1,

            // Also how long a search for the primary waits for servers that are down.
            ConnectTimeout = 250,
            HeartbeatInterval = TimeSpan.FromMilliseconds(250),

            // Omits the client's counters from exception messages.
            IncludeDetailInExceptions = false,

            // Seconds. Without CONFIG the client cannot look up the server's idle timeout.
            KeepAlive = 10,
            Password = password.Length > 0 ? password : null,

            // Jittered, so that proxies do not all reconnect at once.
            ReconnectRetryPolicy = new ExponentialRetry(100, 500),
            Ssl = _options.Tls,
            SslClientAuthenticationOptions = _options.Tls ? TlsFor : null,
            Tunnel = _names,
            User = user.Length > 0 ? user : null,
        };
        foreach (var address in addresses)
        {
            configuration.EndPoints.Add(address);
        }

        return configuration;
    }

    /// <summary>SslStream builds the chain, because it has the intermediates that the server sent.</summary>
    private SslClientAuthenticationOptions TlsFor(string host)
    {
        var tls = new SslClientAuthenticationOptions
        {
            TargetHost = host,

            // Private CAs rarely publish a revocation list, and an unreachable one would take Redis down.
            CertificateRevocationCheckMode = X509RevocationMode.NoCheck,

            // Returning false would lose the reason.
            RemoteCertificateValidationCallback = (_, _, chain, errors) =>
                Problem(host, chain, errors) is not { } problem ? true : throw new AuthenticationException(problem),
        };
        tls.CertificateChainPolicy = ChainPolicies.Trusting(_trusted.Count > 0 ? _trusted : null);
        return tls;
    }

    /// <returns>Null if the server's certificate is acceptable.</returns>
    private string? Problem(string host, X509Chain? chain, SslPolicyErrors errors)
    {
        if (chain is null || errors.HasFlag(SslPolicyErrors.RemoteCertificateNotAvailable))
        {
            return "the server sent no certificate";
        }

        if (errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch))
        {
            return $"the server's certificate is not valid for {host}";
        }

        var faults = chain.ChainStatus.Select(s => s.StatusInformation.Trim());
        return TrustAnchors.Remaining(chain, errors) == SslPolicyErrors.None
            ? null
            : $"the server's certificate, issued by \"{chain.ChainElements.FirstOrDefault()?.Certificate.Issuer}\", does not verify "
                + $"against {(_trusted.Count > 0 ? _options.CaFile : "the system trust store")}: {string.Join(", ", faults.Distinct())}";
    }
}
