using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Proxy.Core.Configuration;
using StackExchange.Redis;

namespace Konsul.Mesh.Proxy.Core.Redis;

/// <summary>Our options in the client's words.</summary>
internal static class RedisConfiguration
{
    /// <exception cref="System.Security.Cryptography.CryptographicException">The file with the roots cannot be used.</exception>
    public static ConfigurationOptions Of(RedisOptions options)
    {
        var configuration = new ConfigurationOptions
        {
            AbortOnConnectFail = false,

            // Who asks waits less, by a clock that forgives a proxy its own delays; after four times as much without a word a connection is made anew.
            AsyncTimeout = 4 * (int)options.Timeout.TotalMilliseconds,
            BacklogPolicy = BacklogPolicy.FailFast,
            ClientName = "konsul-proxy",

            // Also how long a search for the one that leads waits for those that are gone.
            ConnectTimeout = 250,
            DefaultDatabase = options.Database,
            HeartbeatInterval = TimeSpan.FromMilliseconds(250),

            // A hundred numbers about the client, after the reason.
            IncludeDetailInExceptions = false,
            Password = options.Password.Length > 0 ? options.Password : null,

            // With some chance in it: else all proxies would come back at once.
            ReconnectRetryPolicy = new ExponentialRetry(100, 500),
            Ssl = options.Tls,
            User = options.User.Length > 0 ? options.User : null,
        };
        foreach (var address in options.Addresses)
        {
            configuration.EndPoints.Add(address);
        }

        if (options.CaFile.Length > 0)
        {
            var roots = new X509Certificate2Collection();
            roots.ImportFromPemFile(options.CaFile);
            configuration.CertificateValidation += (_, certificate, _, errors) => IsOf(roots, certificate as X509Certificate2, errors);
        }

        return configuration;
    }

    /// <summary>The name was checked already.</summary>
    private static bool IsOf(X509Certificate2Collection roots, X509Certificate2? certificate, SslPolicyErrors errors)
    {
        if (certificate is null || (errors & ~SslPolicyErrors.RemoteCertificateChainErrors) != 0)
        {
            return false;
        }

        using var chain = new X509Chain();
        chain.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
        chain.ChainPolicy.CustomTrustStore.AddRange(roots);
        return chain.Build(certificate);
    }
}
