namespace Konsul.Mesh.Cli.Tests;

/// <summary><c>connect redirect-traffic</c> without touching a rule of this machine.</summary>
public sealed class RedirectTrafficTests : IAsyncLifetime
{
    private readonly FakeServer _server = new();

    public ValueTask InitializeAsync() => _server.InitializeAsync();

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task DryRun_ConsulsFlags_PrintsTheRules()
    {
        var run = await CliRun.OfAsync(
        [
            "connect", "redirect-traffic", "--dry-run", "-proxy-uid", "1337", "-proxy-inbound-port=21000", "-exclude-inbound-port", "9090", "-exclude-inbound-port", "22",
            "-exclude-outbound-port", "53", "-exclude-outbound-cidr", "10.0.0.0/8", "-exclude-outbound-cidr", "fd00::/8", "-exclude-uid", "7",
        ]);

        Assert.Equal((0, ""), (run.Code, run.Error));
        Assert.Equal(
            """
            table inet konsul_redirect
            delete table inet konsul_redirect
            table inet konsul_redirect {
              chain outgoing {
                type nat hook output priority -100; policy accept;
                meta skuid { 1337, 7 } return
                ip daddr { 127.0.0.0/8, 10.0.0.0/8 } return
                ip6 daddr { ::1, fd00::/8 } return
                tcp dport { 53 } return
                meta l4proto tcp redirect to :15001
              }
              chain incoming {
                type nat hook prerouting priority -100; policy accept;
                iifname "lo" return
                tcp dport { 9090, 22 } return
                meta l4proto tcp redirect to :21000
              }
            }

            """, run.Out);
    }

    [Fact]
    public async Task DryRun_ProxyId_TakesItsPortsFromTheCatalogAndTheEntries()
    {
        _server.On("GET /v1/agent/service/web-sidecar-proxy", """{"Kind":"connect-proxy","Port":21003,"Proxy":{"DestinationServiceName":"web"}}""");
        _server.On("GET /v1/config/service-defaults/web", "Config entry not found", 404);
        _server.On("GET /v1/config/proxy-defaults/global", """{"TransparentProxy":{"OutboundListenerPort":15009}}""");

        var run = await CliRun.OfAsync(
            ["connect", "redirect-traffic", "--dry-run", "-proxy-uid", "1", "-proxy-id", "web-sidecar-proxy", "--address", _server.Address]);

        Assert.Equal((0, ""), (run.Code, run.Error));
        Assert.Contains("redirect to :21003\n", run.Out, StringComparison.Ordinal);
        Assert.Contains("redirect to :15009\n", run.Out, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("-proxy-inbound-port 21000", "--proxy-uid")]
    [InlineData("-proxy-uid 1", "--proxy-inbound-port")]
    [InlineData("-proxy-uid 1 -proxy-inbound-port 70000", "--proxy-inbound-port")]
    [InlineData("-proxy-uid 1 -proxy-inbound-port 1 -exclude-outbound-cidr 1};flush", "--exclude-outbound-cidr")]
    public async Task Run_WithoutWhatItNeeds_NamesItAndChangesNothing(string arguments, string named)
    {
        var run = await CliRun.OfAsync(["connect", "redirect-traffic", .. arguments.Split(' ')]);

        Assert.Equal(64, run.Code);
        Assert.Contains(named, run.Error, StringComparison.Ordinal);
    }
}
