using System.Text;
using System.Threading.Channels;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.Http2;
using Konsul.Mesh.Proxy.Core.Tests.Http.Http2;
using Konsul.Mesh.TestKit;
using static Konsul.Mesh.Proxy.Core.Tests.Http.Http2.Http2Wire;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding;

/// <summary>How an HTTP/2 request without any content ends at the app. The client sends all its frames at once.</summary>
public sealed class EmptyRequestTests
{
    private static readonly byte[] Post = [0x83, .. Get[1..]];

    [Theory]
    [InlineData(Lane.Fast, false, true)]
    [InlineData(Lane.Fast, true, true)]
    [InlineData(Lane.Pipeline, false, true)]
    [InlineData(Lane.Fast, true, false)]
    [InlineData(Lane.Pipeline, false, false)]
    public async Task Request_WithoutContent_EndsAsItsClientEndedIt(Lane lane, bool needsGeneralPath, bool usesKmux)
    {
        using var certs = new CertFactory();
        var frames = Channel.CreateUnbounded<(byte Type, string Payload)>();
        using var app = Http2App.Start(async (wire, _) =>
        {
            while (true)
            {
                if (await wire.ReadAsync() is (Headers or Data, _, _) frame)
                {
                    frames.Writer.TryWrite((frame.Type, Encoding.Latin1.GetString(frame.Payload)));
                }
            }
        });
        var options = Sidecar.LongTimeouts with { FastestLane = lane, UseKmux = usesKmux };
        await using var api = await Sidecar.ForAppAsync(certs, "api", app.Port, ServiceProtocol.Http2, options);
        await using var web = await Sidecar.StartAsync(certs, "web", options);
        using var client = await PlainAsync(await web.AddUpstreamAsync("api", ServiceProtocol.Http2, ("a", api.InboundPort)));
        if (needsGeneralPath)
        {
            var routes = new RouteTable(Http2Pair.Cluster, [Http2Pair.Forward]);
            await web.MustApplyAsync(s => s with { RouteTables = s.RouteTables.SetItem(Http2Pair.Cluster, routes) });
        }

        await client.SendAsync([.. Head(1, Literal("content-type", "application/grpc")), .. Frame(Data, EndStream, 1)]);
        Assert.Equal((Headers, (Data, "")), ((await NextAsync()).Type, await NextAsync()));

        var id = 1;
        foreach (var length in (byte[][])[[], Literal("content-length", "0")])
        {
            var trailers = Frame(Headers, EndHeaders | EndStream, id += 2, Literal("x-sum", "none"));
            await client.SendAsync([.. Head(id, [.. Literal("trailer", "x-sum"), .. length]), .. trailers]);
            Assert.Equal(Headers, (await NextAsync()).Type);
            Assert.Contains("none", (await NextAsync()).Payload, StringComparison.Ordinal);
        }

        Task<(byte Type, string Payload)> NextAsync() => frames.Reader.ReadAsync().AsTask().WaitAsync(TimeSpan.FromSeconds(8));
    }

    private static byte[] Head(int stream, byte[] fields) => Frame(Headers, EndHeaders, stream, [.. Post, .. fields]);
}
