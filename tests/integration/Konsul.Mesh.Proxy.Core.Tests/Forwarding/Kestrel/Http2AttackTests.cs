using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Tests.Http.Http2;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.Kestrel;

/// <summary>Clients that use HTTP/2 against the proxy are cut off or held back, and others are served.</summary>
[Collection(nameof(Floods))]
public sealed class Http2AttackTests
{
    /// <summary>
    /// Makes a response larger than all buffers on its path. It must be finite, since writes to a disconnected client return immediately.
    /// </summary>
    private const int Pieces = 4096;

    private static readonly byte[] Piece = new byte[16 * 1024];
    private readonly CertFactory _certs = new();

    public enum From
    {
        App,
        Peer,
        Ingress,
    }

    /// <summary>
    /// CVE-2023-44487. Kestrel, which serves peers, ends a connection only if its reset streams pile up, and it may keep up with them.
    /// </summary>
    [Theory]
    [InlineData(From.Ingress)]
    [InlineData(From.Peer)]
    [InlineData(From.App)]
    public Task RapidReset_SparesOthers_AndIsCutOffWhereResetsAreCounted(From from)
    {
        var isCounted = from == From.Ingress || (from == From.App && Sidecar.LongTimeouts.FastestLane != Lane.Pipeline);
        return AttackAsync(from, isCutOff: isCounted, (wire, _) => wire.FloodAsync(20_000, i =>
        [
            .. Http2Wire.Frame(Http2Wire.Headers, Http2Wire.EndHeaders | Http2Wire.EndStream, (2 * i) + 1, Http2Wire.Get),
            .. Http2Wire.Frame(Http2Wire.Reset, 0, (2 * i) + 1, 0, 0, 0, 8),
        ], mayStall: !isCounted));
    }

    /// <summary>CVE-2025-8671: the client makes the proxy do the resetting, here by a window beyond all bounds.</summary>
    [Theory]
    [InlineData(From.Ingress)]
    [InlineData(From.Peer)]
    [InlineData(From.App)]
    public Task MadeYouReset_SparesOthers(From from) => AttackAsync(from, isCutOff: false, (wire, _) => wire.FloodAsync(20_000, i =>
    [
        .. Http2Wire.Frame(Http2Wire.Headers, Http2Wire.EndHeaders | Http2Wire.EndStream, (2 * i) + 1, Http2Wire.Get),
        .. Http2Wire.Frame(Http2Wire.WindowUpdate, 0, (2 * i) + 1, 0x7F, 0xFF, 0xFF, 0xFF),
    ]));

    /// <summary>CVE-2024-27919, CVE-2024-30255.</summary>
    [Theory]
    [InlineData(From.Ingress, "x")]
    [InlineData(From.Peer, "x")]
    [InlineData(From.App, "x")]
    [InlineData(From.Ingress, "")]
    [InlineData(From.Peer, "")]
    public Task ContinuationFlood_IsCutOff(From from, string name) => AttackAsync(from, isCutOff: true, async (wire, _) =>
    {
        await wire.SendAsync(Http2Wire.Frame(Http2Wire.Headers, Http2Wire.EndStream, 1, Http2Wire.Get));
        var more = Http2Wire.Frame(Http2Wire.Continuation, 0, 1, name.Length == 0 ? [] : Http2Wire.Literal(name, new string('y', 100)));
        return await wire.FloodAsync(100_000, _ => more, mayStall: false);
    });

    /// <summary>One large field in the table, named again and again: few bytes that become many (CVE-2026-47774).</summary>
    [Theory]
    [InlineData(From.Ingress)]
    [InlineData(From.Peer)]
    [InlineData(From.App)]
    public Task HpackBomb_IsCutOff(From from) => AttackAsync(from, isCutOff: true, async (wire, _) =>
    {
        byte[] large = [0x40, 1, (byte)'x', 0x7F, 0x81, 0x1D, .. Enumerable.Repeat((byte)'y', 3840)];
        var again = Enumerable.Repeat((byte)0xBE, 10_000).ToArray();
        await wire.SendAsync(Http2Wire.Frame(Http2Wire.Headers, Http2Wire.EndHeaders | Http2Wire.EndStream, 1, [.. Http2Wire.Get, .. large, .. again]));
        return false;
    });

    [Theory]
    [InlineData(From.Ingress, Http2Wire.Settings)]
    [InlineData(From.Peer, Http2Wire.Settings)]
    [InlineData(From.App, Http2Wire.Settings)]
    [InlineData(From.Ingress, Http2Wire.Ping)]
    [InlineData(From.Peer, Http2Wire.Ping)]
    [InlineData(From.App, Http2Wire.Ping)]
    [InlineData(From.Ingress, Http2Wire.Priority)]
    [InlineData(From.Peer, Http2Wire.Priority)]
    public Task ControlFrames_Flood_DoesNotAffectOtherClients(From from, byte type) => AttackAsync(from, isCutOff: false, (wire, _) =>
    {
        var frame = type switch
        {
            Http2Wire.Settings => Http2Wire.Frame(type, 0, 0, 0, 4, 0, 0, 1, 0),
            Http2Wire.Ping => Http2Wire.Frame(type, 0, 0, 1, 2, 3, 4, 5, 6, 7, 8),
            _ => Http2Wire.Frame(type, 0, 1, 0, 0, 0, 3, 1),
        };
        return wire.FloodAsync(100_000, _ => frame);
    });

    /// <summary>CVE-2020-12604: the client never reads its responses.</summary>
    [Theory]
    [InlineData(From.Ingress)]
    [InlineData(From.Peer)]
    [InlineData(From.App)]
    public async Task ClosedWindows_HoldNoMoreThanTheirBuffers(From from)
    {
        var before = GC.GetTotalMemory(forceFullCollection: true);
        await AttackAsync(
            from,
            isCutOff: false,
            async (wire, _) =>
            {
                for (var i = 0; i < 100; i++)
                {
                    byte[] large = [0x82, 0x86, 0x04, 0x06, .. "/large"u8, 0x01, 0x01, (byte)'a'];
                    await wire.SendAsync(Http2Wire.Frame(Http2Wire.Headers, Http2Wire.EndHeaders | Http2Wire.EndStream, (2 * i) + 1, large));
                }

                await Task.Delay(500);
                Assert.InRange(GC.GetTotalMemory(forceFullCollection: true) - before, long.MinValue, 250_000_000);
                return true;
            },
            settings: [0, 4, 0, 0, 0, 0]);
    }

    [Theory]
    [InlineData(From.Ingress)]
    [InlineData(From.Peer)]
    [InlineData(From.App)]
    public Task HeadThatNeverEnds_IsCutOff(From from) => AttackAsync(from, isCutOff: true, async (wire, _) =>
    {
        await wire.SendAsync(Http2Wire.Frame(Http2Wire.Headers, Http2Wire.EndStream, 1, Http2Wire.Get));
        return false;
    });

    private async Task AttackAsync(From from, bool isCutOff, Func<Http2Wire, int, Task<bool>> attack, byte[]? settings = null)
    {
        await using var app = await FakeApp.StartAsync(async c =>
        {
            if (c.Request.Path == "/large")
            {
                for (var i = 0; i < Pieces; i++)
                {
                    await c.Response.Body.WriteAsync(Piece, c.RequestAborted);
                }
            }

            await c.Response.WriteAsync("ok");
        });
        var options = Sidecar.LongTimeouts with { RequestHeadTimeout = TimeSpan.FromSeconds(2) };
        await using var api = await Sidecar.ForAppAsync(_certs, "api", app.Port, ServiceProtocol.Http, options);
        await using var web = await Sidecar.StartAsync(_certs, "web", options);
        var port = await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", api.InboundPort));
        using var wire = await (from == From.App
            ? Http2Wire.PlainAsync(port, settings ?? [])
            : Http2Wire.PeerAsync(from == From.Peer ? api.InboundPort : await web.AddIngressAsync(usesTls: true), _certs, settings ?? []));
        using var client = Sidecar.Client(port);

        var attacking = attack(wire, port);
        var served = 0;
        while (!attacking.IsCompleted || served < 20)
        {
            Assert.Equal("ok", await client.GetStringAsync("/"));
            served++;
        }

        await attacking;
        if (isCutOff)
        {
            await wire.EndedAsync();
        }

        Assert.Equal("ok", await client.GetStringAsync("/"));
    }
}
