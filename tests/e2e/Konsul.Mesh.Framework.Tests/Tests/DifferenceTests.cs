using System.Net;
using System.Net.Http.Json;
using System.Text.RegularExpressions;

namespace FrameworkTests;

/// <summary>What the library adds to an app is listed in the guide, and nothing else is.</summary>
public sealed class DifferenceTests(Sites sites)
{
    [Fact]
    public async Task Request_DiffersOnlyAsTheGuideSays()
    {
        var guide = await File.ReadAllTextAsync(Processes.Variable("KONSUL_GUIDE"));
        var section = Regex.Match(guide, "^## What changes for the app$.*?^## ", RegexOptions.Multiline | RegexOptions.Singleline).Value;
        var listed = Regex.Matches(section, @"^\| `([^`]+)` \|", RegexOptions.Multiline).Select(row => row.Groups[1].Value);

        var unmeshed = await FactsAsync(sites.Unmeshed);
        var meshed = await FactsAsync(sites.Meshed);

        var differing = unmeshed.Keys.Union(meshed.Keys).Where(key => unmeshed.GetValueOrDefault(key) != meshed.GetValueOrDefault(key));
        Assert.Equal(string.Join(", ", listed.Order()), string.Join(", ", differing.Order()), ignoreCase: true);
    }

    [Fact]
    public async Task Telemetry_HasNeitherProbesNorTheCallsOfTheMeshItself()
    {
        using var client = Sites.ClientOf(sites.Meshed);
        await client.GetStringAsync("/call/up");
        await client.GetStringAsync("/signalr?transport=WebSockets&skipNegotiation=true");
        await client.GetStringAsync(new Uri(sites.Probes, "/ready"));
        await client.GetStringAsync(new Uri(sites.Probes, "/metrics"));

        var spans = await client.GetFromJsonAsync<string[]>("/call/spans");
        var ports = await client.GetFromJsonAsync<string[]>("/call/measured-ports");

        Assert.Contains(spans!, span => span.EndsWith("Server /up"));
        Assert.DoesNotContain(spans!, span => span.EndsWith("/ready") || span.EndsWith("/metrics") || !span.Contains(" Server "));
        Assert.NotEmpty(ports!);
        Assert.DoesNotContain($"{sites.Probes.Port}", ports!);
    }

    /// <summary>The app without the library shows that the dashboard is there, and admits a client on its own machine.</summary>
    [Fact]
    public async Task HangfireDashboard_IsClosedToTheClientsOfAGateway()
    {
        using var local = await Sites.ClientOf(sites.Unmeshed).GetAsync("/hangfire");
        using var throughGateway = await Sites.ClientOf(sites.Meshed).GetAsync("/hangfire");

        Assert.Equal(HttpStatusCode.OK, local.StatusCode);
        Assert.Equal(HttpStatusCode.Unauthorized, throughGateway.StatusCode);
    }

    private static async Task<Dictionary<string, string>> FactsAsync(Uri site) =>
        (await Sites.ClientOf(site).GetFromJsonAsync<Dictionary<string, string>>("/call/context"))!;
}
