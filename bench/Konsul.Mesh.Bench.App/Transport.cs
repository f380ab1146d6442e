using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Runtime.CompilerServices;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.AspNetCore;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;

namespace Konsul.Mesh.Bench.App;

/// <summary>The only part that differs between the setups: the library, mTLS of the app's own, or plaintext for a proxy.</summary>
internal static class Transport
{
    public static void Configure(WebApplicationBuilder builder, bool isServer)
    {
        var settings = builder.Configuration;
        var certificate = settings["Certificate"] is { } path ? X509Certificate2.CreateFromPemFile(path) : null;
        builder.Services.AddHttpClient().ConfigureHttpClientDefaults(client => client.RemoveAllLoggers().UseSocketsHttpHandler(
            (handler, _) => handler.SslOptions = certificate is null ? new() : MutualTls(certificate)));
        builder.WebHost.UseKestrelHttpsConfiguration();
        if (!isServer)
        {
            Listen("ControlPort", HttpProtocols.Http1, tls: null);
        }

        if (settings["Mesh"] == "true")
        {
            AddMesh(builder);
        }
        else if (isServer)
        {
            Listen("Port", HttpProtocols.Http1, certificate);
            Listen("GrpcPort", HttpProtocols.Http2, certificate);
        }

        void Listen(string setting, HttpProtocols protocols, X509Certificate2? tls) => builder.WebHost.ConfigureKestrel(kestrel =>
            kestrel.Listen(IPAddress.Loopback, int.Parse(settings[setting]!, CultureInfo.InvariantCulture), endpoint =>
            {
                endpoint.Protocols = protocols;
                if (tls is not null)
                {
                    endpoint.UseHttps(tls, RequireClientCertificate);
                }
            }));
    }

    /// <summary>A method of its own, so that the other setups never load the library.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static void AddMesh(WebApplicationBuilder builder) => builder.AddKonsulMesh();

    /// <summary>Connections are opened before the measurement, so it does not matter how little is validated.</summary>
    private static SslClientAuthenticationOptions MutualTls(X509Certificate2 certificate) => new()
    {
        ClientCertificates = [certificate],
        RemoteCertificateValidationCallback = (_, peer, _, _) => peer?.Issuer == certificate.Issuer,
    };

    private static void RequireClientCertificate(HttpsConnectionAdapterOptions https)
    {
        https.ClientCertificateMode = ClientCertificateMode.RequireCertificate;
        https.ClientCertificateValidation = (peer, _, _) => peer.Issuer == https.ServerCertificate!.Issuer;
    }
}
