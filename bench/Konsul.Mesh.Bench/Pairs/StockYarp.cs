using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Bench.Certificates;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Yarp.ReverseProxy.Configuration;
using Yarp.ReverseProxy.Forwarder;

namespace Konsul.Mesh.Bench.Pairs;

/// <summary>One side of a pair as YARP's own documentation has it: what the mesh would be without a transport, a link and an HTTP client of its own.</summary>
[SuppressMessage("ApiDesign", "RS0030", Justification = "The benchmarks run on Linux, whose TLS can use a key in memory.")]
internal static class StockYarp
{
    public const string Command = "stock-yarp";

    /// <param name="arguments">inbound or outbound, the port to listen on, where to send to, the folder of the certificates.</param>
    public static async Task RunAsync(string[] arguments)
    {
        var isInbound = arguments[0] == "inbound";
        var certificates = new MeshCertificates(arguments[3]);
        using var authority = X509CertificateLoader.LoadCertificateFromFile(certificates.Authority);
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseKestrelHttpsConfiguration().ConfigureKestrel(kestrel => kestrel.Listen(
            IPAddress.Loopback,
            int.Parse(arguments[1], CultureInfo.InvariantCulture),
            listen =>
            {
                listen.Protocols = isInbound ? HttpProtocols.Http2 : HttpProtocols.Http1;
                if (isInbound)
                {
                    listen.UseHttps(new HttpsConnectionAdapterOptions
                    {
                        ServerCertificate = certificates.LoadServer(),
                        ClientCertificateMode = ClientCertificateMode.RequireCertificate,
                        ClientCertificateValidation = (peer, _, _) => IsFrom(authority, peer),
                    });
                }
            }));
        builder.Services.AddReverseProxy()
            .LoadFromMemory(
                [new RouteConfig { RouteId = "all", ClusterId = "next", Match = new RouteMatch { Path = "{**all}" } }],
                [
                    new ClusterConfig
                    {
                        ClusterId = "next",
                        Destinations = new Dictionary<string, DestinationConfig> { ["next"] = new() { Address = arguments[2] } },
                        HttpRequest = new ForwarderRequestConfig { Version = isInbound ? HttpVersion.Version11 : HttpVersion.Version20, VersionPolicy = HttpVersionPolicy.RequestVersionExact },
                    },
                ])
            .ConfigureHttpClient((_, client) =>
            {
                if (!isInbound)
                {
                    client.SslOptions = new SslClientAuthenticationOptions
                    {
                        TargetHost = MeshCertificates.ServerName,
                        ClientCertificates = [certificates.LoadClient()],
                        RemoteCertificateValidationCallback = (_, peer, _, _) => peer is X509Certificate2 leaf && IsFrom(authority, leaf),
                    };
                }
            });
        await using var app = builder.Build();
        app.MapReverseProxy();
        await app.RunAsync();
    }

    private static bool IsFrom(X509Certificate2 authority, X509Certificate2 leaf)
    {
        using var chain = new X509Chain
        {
            ChainPolicy = { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck, CustomTrustStore = { authority } },
        };
        return chain.Build(leaf);
    }
}
