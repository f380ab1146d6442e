using Konsul.Mesh.Server.Tests.Features.Rollouts;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Features.Diagnostics;

/// <summary>What check, explain and guards make of a service that one of its callers floods.</summary>
public sealed class OverloadTests : GuardedServer
{
    private const string Floods = "batch floods api with 70 of its 80 requests per second, up from 0.";
    private const string Explain = "GET /v1/mesh/explain?source=web&destination=api";

    private static readonly EdgeReport[] Quiet = BothEnds(Calls(count: 50));
    private static readonly EdgeReport[] Flood = BothEnds(Shed("batch", count: 350, refused: 200));

    [Fact]
    public async Task Flood_AtTheLimit_IsNamedByCheckAndExplain_UntilItEnds()
    {
        await WriteAsync("{'Kind':'service-defaults','Name':'api','ConcurrencyLimit':4}");
        await PassAsync(60, Quiet);
        await PassAsync(20, [.. Quiet, .. Flood]);

        var check = await CheckAsync();
        Assert.Contains("api: api is overloaded: in the last 20s its instances refused 800 of 1600", check, StringComparison.Ordinal);
        Assert.Contains(Floods, check, StringComparison.Ordinal);
        Assert.DoesNotContain("web => api", check, StringComparison.Ordinal);
        var explained = await SendAsync(Explain);
        Assert.Contains(Floods, explained, StringComparison.Ordinal);
        Assert.Contains("web: 0 of 200 requests refused", explained, StringComparison.Ordinal);

        await PassAsync(35, Quiet);
        Assert.Equal("ok", await CheckAsync());
    }

    [Fact]
    public async Task Flood_WithoutALimit_IsNamedAsTheCauseOfTheOthersFailures()
    {
        await PassAsync(60, Quiet);
        await PassAsync(20, [.. BothEnds(Left("web", 50)), .. BothEnds(Left("batch", 350))]);

        foreach (var reply in new[] { await SendAsync("GET /v1/mesh/check"), await SendAsync(Explain) })
        {
            Assert.Contains($"Possible cause: {Floods}", reply, StringComparison.Ordinal);
            Assert.Contains("With a ConcurrencyLimit", reply, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Overload_AtTheUsualLoad_BlamesNoCaller()
    {
        await PassAsync(60, [.. Quiet, .. BothEnds(Calls(from: "batch", count: 350))]);
        await PassAsync(20, [.. Quiet, .. Flood]);

        Assert.Contains("No single caller has added to its load", await CheckAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Flooder_IsHiddenFromATokenThatMayNotReadIt()
    {
        await PassAsync(20, [.. Quiet, .. Flood]);
        var token = await Acl.TokenAsync("""service "api" { policy = "read" } service "web" { policy = "read" }""");

        foreach (var reply in new[] { await SendAsync("GET /v1/mesh/check", token: token), await SendAsync(Explain, token: token) })
        {
            Assert.Contains("A caller that this token may not read floods api", reply, StringComparison.Ordinal);
            Assert.DoesNotContain("batch", reply, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("batch", false)]
    [InlineData("web", true)]
    public async Task Guard_OfACaller_FailsOnlyForItsOwnFlood(string flooder, bool isRestored)
    {
        await PassAsync(120, Quiet);
        await GuardAsync("{'Kind':'service-defaults','Name':'web','UpstreamConfig':{'Defaults':{'ConnectTimeoutMs':900}}}");

        EdgeReport[] bystander = flooder == "web" ? [] : BothEnds(Shed("web", count: 50, refused: 10));
        await PassAsync(70, [.. bystander, .. BothEnds(Shed(flooder, count: 350, refused: 200))]);

        Assert.Equal(isRestored, Current.IsRestored);
    }

    private static EdgeReport[] BothEnds(EdgeReport sent) => [sent, new(sent) { Inbound = true }];

    private static EdgeReport Shed(string from, ulong count, ulong refused) =>
        new(Calls(from, count: count, errors: refused)) { Flags = { ["UO"] = refused } };

    private static EdgeReport Left(string from, ulong count) => new(Calls(from, count: count))
    {
        Flags = { ["DC"] = count },
        Outcomes = new() { Unanswered = count, Abandoned = count },
    };

    private async Task<string> CheckAsync() => CheckText.Of(await MustAsync("GET /v1/mesh/check"), "calls");
}
