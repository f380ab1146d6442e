using System.Diagnostics.CodeAnalysis;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>Makes a handler with the settings and the cookies of one of the app's, for its calls through the mesh.</summary>
internal static class HandlerCopy
{
    /// <summary>False for a subclass, and for automatic client certificates, which only that handler can select.</summary>
    public static bool IsPossible(HttpMessageHandler own) => own is SocketsHttpHandler
        || (own.GetType() == typeof(HttpClientHandler)
            && own is HttpClientHandler { ClientCertificateOptions: ClientCertificateOption.Manual });

    /// <param name="requestOf">Finds the request for which a TLS connection was opened; null if it cannot.</param>
    public static SocketsHttpHandler Of(HttpMessageHandler own, Func<SslStream, HttpRequestMessage?> requestOf) =>
        own is SocketsHttpHandler sockets ? Of(sockets) : Of((HttpClientHandler)own, requestOf);

    private static SocketsHttpHandler Of(SocketsHttpHandler own) => new()
    {
        ActivityHeadersPropagator = own.ActivityHeadersPropagator,
        AllowAutoRedirect = own.AllowAutoRedirect,
        AutomaticDecompression = own.AutomaticDecompression,
        ConnectTimeout = own.ConnectTimeout,
        CookieContainer = own.CookieContainer,
        Credentials = own.Credentials,
        DefaultProxyCredentials = own.DefaultProxyCredentials,
        EnableMultipleHttp2Connections = own.EnableMultipleHttp2Connections,
        EnableMultipleHttp3Connections = own.EnableMultipleHttp3Connections,
        Expect100ContinueTimeout = own.Expect100ContinueTimeout,
        InitialHttp2MaxConcurrentStreams = own.InitialHttp2MaxConcurrentStreams,
        InitialHttp2StreamWindowSize = own.InitialHttp2StreamWindowSize,
        KeepAlivePingDelay = own.KeepAlivePingDelay,
        KeepAlivePingPolicy = own.KeepAlivePingPolicy,
        KeepAlivePingTimeout = own.KeepAlivePingTimeout,
        MaxAutomaticRedirections = own.MaxAutomaticRedirections,
        MaxConnectionsPerServer = own.MaxConnectionsPerServer,
        MaxResponseDrainSize = own.MaxResponseDrainSize,
        MaxResponseHeadersLength = own.MaxResponseHeadersLength,
        MeterFactory = own.MeterFactory,
        PlaintextStreamFilter = own.PlaintextStreamFilter,
        PooledConnectionIdleTimeout = own.PooledConnectionIdleTimeout,
        PooledConnectionLifetime = own.PooledConnectionLifetime,
        PreAuthenticate = own.PreAuthenticate,
        Proxy = own.Proxy,
        RequestHeaderEncodingSelector = own.RequestHeaderEncodingSelector,
        ResponseDrainTimeout = own.ResponseDrainTimeout,
        ResponseHeaderEncodingSelector = own.ResponseHeaderEncodingSelector,
        ShouldEvictConnection = own.ShouldEvictConnection,
        SslOptions = own.SslOptions,
        UseCookies = own.UseCookies,
        UseProxy = own.UseProxy,
    };

    [SuppressMessage("ApiDesign", "RS0030", Justification = "The certificates are the app's.")]
    private static SocketsHttpHandler Of(HttpClientHandler own, Func<SslStream, HttpRequestMessage?> requestOf) => new()
    {
        AllowAutoRedirect = own.AllowAutoRedirect,
        AutomaticDecompression = own.AutomaticDecompression,
        CookieContainer = own.CookieContainer,
        Credentials = own.Credentials,
        DefaultProxyCredentials = own.DefaultProxyCredentials,
        MaxAutomaticRedirections = own.MaxAutomaticRedirections,
        MaxConnectionsPerServer = own.MaxConnectionsPerServer,
        MaxResponseHeadersLength = own.MaxResponseHeadersLength,
        MeterFactory = own.MeterFactory,
        PreAuthenticate = own.PreAuthenticate,
        Proxy = own.Proxy,
        UseCookies = own.UseCookies,
        UseProxy = own.UseProxy,
        SslOptions = new SslClientAuthenticationOptions
        {
            EnabledSslProtocols = own.SslProtocols,
            ClientCertificates = own.ClientCertificates,
            CertificateRevocationCheckMode = own.CheckCertificateRevocationList ? X509RevocationMode.Online : X509RevocationMode.NoCheck,
            RemoteCertificateValidationCallback = own.ServerCertificateCustomValidationCallback is not { } validate
                ? null
                : (tls, certificate, chain, errors) =>
                    requestOf((SslStream)tls) is { } request && validate(request, certificate as X509Certificate2, chain, errors),
        },
    };
}
