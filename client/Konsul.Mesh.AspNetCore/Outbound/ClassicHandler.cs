using System.Diagnostics.CodeAnalysis;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>An <see cref="HttpClientHandler"/> has no connect callback, so a handler with the same settings takes its place.</summary>
internal static class ClassicHandler
{
    /// <returns>Null for a subclass, and for automatic client certificates, which only that handler can select.</returns>
    [SuppressMessage("ApiDesign", "RS0030", Justification = "The certificates are the app's.")]
    public static SocketsHttpHandler? TryConvert(HttpClientHandler classic)
    {
        if (classic.GetType() != typeof(HttpClientHandler) || classic.ClientCertificateOptions != ClientCertificateOption.Manual)
        {
            return null;
        }

        var revocation = classic.CheckCertificateRevocationList ? X509RevocationMode.Online : X509RevocationMode.NoCheck;
        return new SocketsHttpHandler
        {
            AllowAutoRedirect = classic.AllowAutoRedirect,
            MaxAutomaticRedirections = classic.MaxAutomaticRedirections,
            AutomaticDecompression = classic.AutomaticDecompression,
            UseCookies = classic.UseCookies,
            CookieContainer = classic.CookieContainer,
            Credentials = classic.Credentials,
            PreAuthenticate = classic.PreAuthenticate,
            UseProxy = classic.UseProxy,
            Proxy = classic.Proxy,
            DefaultProxyCredentials = classic.DefaultProxyCredentials,
            MaxConnectionsPerServer = classic.MaxConnectionsPerServer,
            MaxResponseHeadersLength = classic.MaxResponseHeadersLength,
            MeterFactory = classic.MeterFactory,
            SslOptions = new SslClientAuthenticationOptions
            {
                EnabledSslProtocols = classic.SslProtocols,
                ClientCertificates = classic.ClientCertificates,
                CertificateRevocationCheckMode = revocation,
                RemoteCertificateValidationCallback = ValidationOf(classic),
            },
        };
    }

    /// <summary>The callback expects a request, of which a handshake knows only the host.</summary>
    private static RemoteCertificateValidationCallback? ValidationOf(HttpClientHandler classic)
    {
        if (classic.ServerCertificateCustomValidationCallback is not { } validate)
        {
            return null;
        }

        return (sender, certificate, chain, errors) =>
        {
            var host = ((SslStream)sender).TargetHostName;
            using var request = new HttpRequestMessage(HttpMethod.Get, new UriBuilder(Uri.UriSchemeHttps, host).Uri);
            return validate(request, certificate as X509Certificate2, chain, errors);
        };
    }
}
