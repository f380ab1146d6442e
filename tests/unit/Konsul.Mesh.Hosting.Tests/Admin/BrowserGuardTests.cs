using System.Net;
using Konsul.Mesh.Hosting.Admin;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Hosting.Tests.Admin;

public sealed class BrowserGuardTests
{
    private const string Browser = "Mozilla/5.0";

    [Theory]
    [InlineData("127.0.0.1", "127.0.0.1:8502", "curl", null, false, false)]
    [InlineData("::1", "[::1]:8502", Browser, null, false, false)]
    [InlineData("127.0.0.1", "LocalHost.:8502", Browser, null, false, false)]
    [InlineData("127.0.0.1", "agent.example", Browser, null, false, false)]
    [InlineData("127.0.0.1", "", "curl", null, false, false)]
    [InlineData("10.0.0.1", "web-sidecar:9090", "konsulctl", null, false, false)]
    [InlineData("10.0.0.1", "rebound.example:9090", Browser, null, true, false)]
    [InlineData("127.0.0.1", "rebound.example:8502", "curl", null, true, false)]
    [InlineData("::ffff:127.0.0.2", "localhost.rebound.example", Browser, null, true, true)]
    [InlineData("127.0.0.1", "xn--:8502", Browser, null, true, true)]
    [InlineData("127.0.0.1", "rebound.example:8502", "curl", "http://rebound.example:8502", true, true)]
    [InlineData("127.0.0.1", "127.0.0.1:8502", Browser, "https://other.example", true, true)]
    [InlineData("127.0.0.1", "127.0.0.1:8502", Browser, "null", true, true)]
    public void Request_ByHostAndOrigin_IsServedOrRefused(
        string local, string host, string agent, string? origin, bool refused, bool crossSite)
    {
        var context = new DefaultHttpContext { Connection = { LocalIpAddress = IPAddress.Parse(local) } };
        var headers = context.Request.Headers;
        (headers.Host, headers.UserAgent, headers.Origin) = (host, agent, origin);
        var guard = new BrowserGuard(["agent.example"]);

        Assert.Equal((refused, crossSite), (guard.Refusal(context) is not null, guard.IsCrossSite(context)));
    }
}
