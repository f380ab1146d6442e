using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding;

public sealed class ConnectionOptionTests
{
    [Theory]
    [InlineData(Lane.Fast)]
    [InlineData(Lane.Pipeline)]
    public async Task Headers_ThatConnectionNames_AreRemovedInBothDirections(Lane lane)
    {
        using var certs = new CertFactory();
        await using var pair = await LanePair.StartAsync(certs, LanePair.Options(lane), (request, sidecar) => sidecar.WriteAsync(
            $"HTTP/1.1 200 OK\r\nConnection: {request["x-options"]}\r\nX-Hop: 1\r\n"
            + $"X-Seen: <{request["x-hop"]}>\r\nContent-Length: 2\r\n\r\nok"));

        string[] lists = ["x-hop", "keep-alive, X-HOP", "X-Hop , close", "content-length,x-hop"];
        foreach (var options in lists)
        {
            using var client = await pair.ConnectAsync();
            var request = $"GET / HTTP/1.1\r\nHost: x\r\nConnection: {options}\r\nX-Hop: 1\r\nX-Options: {options}\r\n\r\n";

            var response = (await client.RequestAsync(request))!;

            Assert.Equal((options, "<>", null, "2"), (options, response["x-seen"], response["x-hop"], response["content-length"]));
        }
    }

    [Theory]
    [InlineData(Lane.Fast)]
    [InlineData(Lane.Pipeline)]
    public async Task Headers_ThatKeepAResponseOutOfCaches_StayThoughConnectionNamesThem(Lane lane)
    {
        const string Head = "HTTP/1.1 204 No Content\r\nConnection: cache-control, Vary, set-cookie\r\n"
            + "Cache-Control: private\r\nVary: x-user\r\nSet-Cookie: a=b\r\n\r\n";
        using var certs = new CertFactory();
        await using var pair = await LanePair.StartAsync(certs, LanePair.Options(lane), (_, sidecar) => sidecar.WriteAsync(Head));
        using var client = await pair.ConnectAsync();

        var response = (await client.RequestAsync("GET / HTTP/1.1\r\nHost: x\r\n\r\n"))!;

        Assert.Equal(("private", "x-user", "a=b"), (response["cache-control"], response["vary"], response["set-cookie"]));
    }
}
