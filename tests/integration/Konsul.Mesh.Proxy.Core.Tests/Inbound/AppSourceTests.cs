using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Konsul.Mesh.Proxy.Core.Tests.Inbound;

/// <summary>The address from which an app sees its callers come.</summary>
public sealed class AppSourceTests : IAsyncLifetime
{
    private readonly CertFactory _certs = new();
    private readonly Stack<IAsyncDisposable> _running = [];

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        foreach (var running in _running)
        {
            await running.DisposeAsync();
        }

        _certs.Dispose();
    }

    [Theory]
    [InlineData(ServiceProtocol.Http, Lane.Fast, "127.0.0.1", "127.0.0.6")]
    [InlineData(ServiceProtocol.Http, Lane.Pipeline, "127.0.0.1", "127.0.0.6")]
    [InlineData(ServiceProtocol.Http2, Lane.Fast, "127.0.0.1", "127.0.0.6")]
    [InlineData(ServiceProtocol.Grpc, Lane.Pipeline, "127.0.0.1", "127.0.0.6")]
    [InlineData(ServiceProtocol.Auto, Lane.Fast, "127.0.0.1", "127.0.0.6")]
    [InlineData(ServiceProtocol.Http, Lane.Fast, "localhost", "127.0.0.6")]
    [InlineData(ServiceProtocol.Http, Lane.Fast, "127.0.0.6", "127.0.0.7")]
    [InlineData(ServiceProtocol.Tcp, Lane.Fast, "127.0.0.1", "127.0.0.1")]
    public async Task Call_ByDefault_LooksLocalOnlyOverTcp(ServiceProtocol protocol, Lane lane, string appAddress, string seen)
    {
        using var client = Sidecar.Client(await StartAsync(protocol, appAddress, Sidecar.LongTimeouts with { FastestLane = lane }));

        Assert.Equal(seen, await client.GetStringAsync("/"));
    }

    [Theory]
    [InlineData(ServiceProtocol.Http, "127.0.0.9", "127.0.0.9")]
    [InlineData(ServiceProtocol.Tcp, "127.0.0.9", "127.0.0.9")]
    [InlineData(ServiceProtocol.Http, "0.0.0.0", "127.0.0.1")]
    public async Task Call_WithAChosenSource_ComesFromIt(ServiceProtocol protocol, string source, string seen)
    {
        var options = Sidecar.LongTimeouts with { AppSource = IPAddress.Parse(source) };
        using var client = Sidecar.Client(await StartAsync(protocol, "127.0.0.1", options));

        Assert.Equal(seen, await client.GetStringAsync("/"));
    }

    [Fact]
    public async Task Upgrade_ByDefault_DoesNotLookLocal()
    {
        using var client = Sidecar.Client(await StartAsync(ServiceProtocol.Http, "127.0.0.1", Sidecar.LongTimeouts));
        using var request = new HttpRequestMessage(HttpMethod.Get, "/");
        request.Headers.Add("Connection", "Upgrade");
        request.Headers.Add("Upgrade", "websocket");

        using var response = await client.SendAsync(request);

        Assert.Equal("127.0.0.6", await response.Content.ReadAsStringAsync());
    }

    /// <summary>IPv6 has only one loopback address.</summary>
    [Fact]
    public async Task Call_ToAnAppOnIpv6Loopback_ComesFromAnotherAddressOfTheMachine()
    {
        var others = NetworkInterface.GetAllNetworkInterfaces()
            .SelectMany(network => network.GetIPProperties().UnicastAddresses, (_, unicast) => unicast.Address)
            .Where(address => address is { AddressFamily: AddressFamily.InterNetworkV6, IsIPv6LinkLocal: false })
            .Where(address => !IPAddress.IsLoopback(address))
            .ToList();
        Assert.SkipWhen(others.Count == 0, "The machine has no IPv6 address.");
        using var client = Sidecar.Client(await StartAsync(ServiceProtocol.Http, "::1", Sidecar.LongTimeouts));

        Assert.Contains(IPAddress.Parse(await client.GetStringAsync("/")), others);
    }

    /// <returns>The caller's port for an app that responds with its client's address.</returns>
    private async Task<int> StartAsync(ServiceProtocol protocol, string appAddress, ProxyEngineOptions options)
    {
        var app = await FakeApp.StartAsync(
            http => http.Response.WriteAsync($"{http.Connection.RemoteIpAddress}"),
            protocols: protocol is ServiceProtocol.Http2 or ServiceProtocol.Grpc ? HttpProtocols.Http2 : HttpProtocols.Http1,
            address: IPAddress.TryParse(appAddress, out var address) ? address : null);
        _running.Push(app);
        var api = await Sidecar.ForAppAsync(_certs, "api", app.Port, protocol, options);
        _running.Push(api);
        await api.MustApplyAsync(s => s with { Inbound = s.Inbound! with { LocalAddress = appAddress } });
        var web = await Sidecar.StartAsync(_certs, "web", options);
        _running.Push(web);
        return await web.AddUpstreamAsync("api", protocol, ("a", api.InboundPort));
    }
}
