using System.Globalization;
using System.Net;
using System.Runtime.Versioning;
using System.Text.Json;
using System.Text.RegularExpressions;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.ConfigurationSize;

/// <summary>What an operator sees of a configuration that does not fit a proxy.</summary>
[SupportedOSPlatform("linux")]
public sealed partial class RefusedConfigurationTests : IAsyncLifetime
{
    private static readonly object[] TooLarge = LargeEntries.OfUpstream["routes times splits"].Create("api", 400, 1);
    private static readonly object Teapot = LargeEntries.Router(
        "api", [new { Match = new { HTTP = new { PathExact = "/tea" } }, Response = new { StatusCode = 418 } }]);

    private CappedMesh _mesh = null!;

    public async ValueTask InitializeAsync() => _mesh = await CappedMesh.StartAsync();

    public ValueTask DisposeAsync() => _mesh?.DisposeAsync() ?? default;

    [Fact]
    public async Task AHundredRegexRoutes_AndTheirEdits_AreHeld()
    {
        await _mesh.AddSidecarAsync();

        for (var edition = 0; edition < 5; edition++)
        {
            Assert.Null(await _mesh.ChangeAsync(() => _mesh.WriteAsync(LargeEntries.OfUpstream["regexes"].Create("api", 100, edition))));
        }

        await _mesh.AssertServesAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Update_IsRefused_TheLastRoutesStay_AndCheckSaysWhy(bool isTransparent)
    {
        await _mesh.WriteAsync(Teapot);
        await _mesh.AddSidecarAsync(isTransparent);
        await AssertHasLastRoutesAsync();
        await _mesh.ChangeAsync(() => _mesh.WriteAsync(TooLarge[..^1]));

        await _mesh.ChangeAsync(() => _mesh.WriteAsync(TooLarge[^1]));

        await AssertHasLastRoutesAsync();
        await _mesh.AssertServesAsync();
        await Eventually.HoldsAsync("check names the limit", async () => NeededLimit().IsMatch(await CheckAsync()));
        await _mesh.WriteAsync(Teapot);
        await Eventually.HoldsAsync("check has recovered", async () => !NeededLimit().IsMatch(await CheckAsync()));
    }

    [Fact]
    public async Task GuardedUpdate_IsReverted()
    {
        await _mesh.WriteAsync([.. TooLarge[..^1], Teapot]);
        await _mesh.AddSidecarAsync();
        var file = Path.Combine(_mesh.Folder, "router.json");
        await File.WriteAllTextAsync(file, JsonSerializer.Serialize(TooLarge[^1]));

        await using var apply = _mesh.Ctl("config", "apply", file, "--guard", "--duration", "10m");

        Assert.True(await apply.WaitForExitAsync() == 1, apply.Output);
        Assert.Matches(NeededLimit(), apply.Output);
        Assert.Contains("/tea", await _mesh.Server.Http.GetStringAsync("/v1/config/service-router/api"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Start_SaysWhatLimitItNeeds_AndThatLimitIsEnough()
    {
        var needed = await StartWithTooLargeAsync();

        await _mesh.StartProxyAsync(needed - CappedMesh.ExtraForJit());

        await _mesh.Proxy.WaitUntilReadyAsync();
        await _mesh.AssertServesAsync();
    }

    [Fact]
    public async Task Start_TheEntryIsDeleted_BecomesReady()
    {
        await StartWithTooLargeAsync();

        using var deleted = await _mesh.Server.Http.DeleteAsync("/v1/config/service-router/api");

        await _mesh.Proxy.WaitUntilReadyAsync();
        await _mesh.AssertServesAsync();
    }

    [GeneratedRegex(@"needs\s+a\s+memory\s+limit\s+of\s+([0-9]+)\s+MiB")]
    private static partial Regex NeededLimit();

    /// <returns>The MiB that the new proxy asks for.</returns>
    private async Task<int> StartWithTooLargeAsync()
    {
        await _mesh.AddSidecarAsync();
        await _mesh.WriteAsync(TooLarge);
        await _mesh.StartProxyAsync(ProxyLimits.SmallSidecarMebibytes);
        var reasons = "";
        await Eventually.HoldsAsync("the proxy says why it is not ready", async () =>
        {
            using var ready = await _mesh.Proxy.Admin.GetAsync("/ready");
            reasons = await ready.Content.ReadAsStringAsync();
            return ready.StatusCode == HttpStatusCode.ServiceUnavailable && NeededLimit().IsMatch(reasons);
        });
        Assert.Matches(NeededLimit(), _mesh.Proxy.Process.Output);
        return int.Parse(NeededLimit().Match(reasons).Groups[1].ValueSpan, CultureInfo.InvariantCulture);
    }

    private async Task AssertHasLastRoutesAsync()
    {
        using var response = await _mesh.CallAsync("api", "/tea");
        Assert.Equal(418, (int)response.StatusCode);
    }

    private async Task<string> CheckAsync()
    {
        await using var check = _mesh.Ctl("check");
        await check.WaitForExitAsync();
        return check.Output;
    }
}
