using System.Net;
using System.Security.Cryptography;
using Konsul.Mesh.Transport.Connections;
using Konsul.Mesh.Transport.Sockets;
using Konsul.Mesh.Transport.Tests.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;

namespace Konsul.Mesh.Transport.Tests.Connections;

/// <summary>Kestrel over each transport.</summary>
public sealed class KestrelTests
{
    [Theory]
    [InlineData("loops", 1)]
    [InlineData("loops", 2)]
    [InlineData("runtime", 1)]
    [InlineData("runtime", 2)]
    public async Task Requests_ManyAtOnce_AreEachAnsweredWithTheirOwnBody(string kind, int version)
    {
        await using var transport = Pair.Transport(kind);
        await using var app = await StartAsync(transport, version);
        using var client = new HttpClient { BaseAddress = new Uri(app.Urls.First()), Timeout = TimeSpan.FromSeconds(60) };

        await Task.WhenAll(Enumerable.Range(0, 40).Select(async connection =>
        {
            for (var i = 0; i < 25; i++)
            {
                var body = RandomNumberGenerator.GetBytes(1 + (connection * i * 400));
                using var request = new HttpRequestMessage(HttpMethod.Post, $"/{i}")
                {
                    Version = new Version(version, version == 1 ? 1 : 0),
                    VersionPolicy = HttpVersionPolicy.RequestVersionExact,
                    Content = new ByteArrayContent(body),
                };
                using var response = await client.SendAsync(request);
                Assert.Equal(HttpStatusCode.OK, response.StatusCode);
                Assert.Equal(body, await response.Content.ReadAsByteArrayAsync());
            }
        }));
        await app.StopAsync();
    }

    private static async Task<WebApplication> StartAsync(SocketTransport transport, int version)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(k => k.Listen(IPAddress.Loopback, 0, l => l.Protocols = version == 1 ? HttpProtocols.Http1 : HttpProtocols.Http2));
        builder.Services.AddSingleton<IConnectionListenerFactory>(new ConnectionListenerFactory(transport, TimeProvider.System));
        var app = builder.Build();
        app.Run(async http =>
        {
            // Whole: over HTTP/2 the client reads no answer before it has sent its body.
            var body = new MemoryStream();
            await http.Request.Body.CopyToAsync(body);
            await http.Response.Body.WriteAsync(body.ToArray());
        });
        await app.StartAsync();
        return app;
    }
}
