using System.Collections.Immutable;
using System.Net.Sockets;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;

namespace Konsul.Mesh.Proxy.Core.Tests.RateLimiting;

/// <summary>TCP, beside an app and at an ingress gateway.</summary>
public sealed class ConnectionLimitTests : IAsyncLifetime
{
    private readonly CertFactory _certs = new();
    private readonly TcpEcho _echo = TcpEcho.Start();
    private Sidecar _db = null!;
    private Sidecar _web = null!;

    public async ValueTask InitializeAsync()
    {
        _db = await Sidecar.ForAppAsync(_certs, "db", _echo.Port, ServiceProtocol.Tcp);
        _web = await Sidecar.StartAsync(_certs, "web");
    }

    public async ValueTask DisposeAsync()
    {
        await _web.DisposeAsync();
        await _db.DisposeAsync();
        _echo.Dispose();
        _certs.Dispose();
    }

    /// <summary>Regression: limits were not applied to a gateway's connections.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Connections_OverTheLimit_AreClosed(bool atGateway)
    {
        var rule = new RateLimitRule { Name = "new", Unit = "connections", Limit = 2, Window = TimeSpan.FromHours(1), Key = ["client-ip"] };
        var (port, series) = await LimitAsync(atGateway, rule);

        Assert.Equal("ping", await RequestAsync(port));
        Assert.Equal("ping", await RequestAsync(port));
        using var third = new TcpClient("127.0.0.1", port);
        Assert.Equal("", await TcpEcho.ReadToEndAsync(third));
        Assert.Equal((2, 1), (series.Allowed.Value, series.Limited.Value));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Bytes_OverTheLimit_AreDelayedButComplete(bool atGateway)
    {
        var rule = new RateLimitRule { Name = "bytes", Unit = "bytes", Limit = 1_000_000, Window = TimeSpan.FromSeconds(1), Burst = 10_000 };
        var (port, series) = await LimitAsync(atGateway, rule);
        using var client = new TcpClient("127.0.0.1", port);
        var text = new string('x', 50_000);

        Assert.Equal(text, await TcpEcho.RoundTripAsync(client, text));
        Assert.InRange(series.Delayed.Value, 1, long.MaxValue);

        // Regression: this counter stayed at 0.
        Assert.Equal(2 * text.Length, series.Allowed.Value);
    }

    private static async Task<string> RequestAsync(int port)
    {
        using var client = new TcpClient("127.0.0.1", port);
        return await TcpEcho.RoundTripAsync(client, "ping");
    }

    private async Task<(int Port, RateLimitSeries Series)> LimitAsync(bool atGateway, RateLimitRule rule)
    {
        var upstream = await _web.AddUpstreamAsync("db", ServiceProtocol.Tcp, ("a", _db.InboundPort));
        var (sidecar, service) = atGateway ? (_web, "web") : (_db, "db");
        var limits = ImmutableDictionary<string, RateLimitPolicy>.Empty.Add(service, new RateLimitPolicy { Limits = [rule] });
        var port = atGateway ? FreePorts.Next() : upstream;
        await sidecar.MustApplyAsync(s => s with
        {
            RateLimits = limits,
            Gateway = atGateway ? new Model.Snapshots.Gateway { Address = "127.0.0.1", Ingress = [new IngressPort(port, ServiceProtocol.Tcp, null, [new IngressHost("*", "db.default.dc1")])] } : null,
        });
        return (port, sidecar.Metrics.RateLimits.For(service, rule.Name));
    }
}
