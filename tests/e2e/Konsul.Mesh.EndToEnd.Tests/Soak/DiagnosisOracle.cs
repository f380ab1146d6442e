using System.Text.Json.Nodes;
using Konsul.Mesh.EndToEnd.Tests.Deployments;

namespace Konsul.Mesh.EndToEnd.Tests.Soak;

/// <summary>While a fault lasts, the check names it and a shipped alert fires. With no fault, both are silent.</summary>
internal sealed class DiagnosisOracle(AgingMesh mesh, ShippedAlerts alerts, SoakRun run)
{
    /// <summary>Call when the faults have lasted 30 s. Those without a component are judged only if they do harm.</summary>
    /// <returns>The violations.</returns>
    public async Task<List<string>> JudgeAsync(List<Fault> faults)
    {
        var components = faults.Select(fault => fault.Component?.Invoke()).OfType<string>().ToList();
        var healthy = Deployment.Servers.First(server => !faults.Exists(fault => fault.Claims.Contains(server)));
        if (components.Count == 0 && await ServesAsync(healthy))
            return [];

        var (findings, firing) = (await FindingsAsync(healthy), await alerts.FiringAsync());
        run.Log($"alerts: {string.Join(", ", firing)}; check: {findings}");
        var violations = components.Where(component => !findings.Contains(component, StringComparison.Ordinal))
            .Select(component => $"the check does not name {component}: {findings}").ToList();
        if (findings.Length == 0)
            violations.Add("the check is clean");
        if (firing.Count == 0)
            violations.Add("no alert fires");
        return violations;
    }

    /// <summary>An alert over a window of time goes on for that long, so this waits.</summary>
    public Task<TimeSpan> UntilSilentAsync() => Deployment.UntilAsync("the check and the alerts are silent", async () =>
    {
        Assert.Equal("", string.Join(", ", await alerts.FiringAsync()));
        var findings = await FindingsAsync("s0");
        Assert.True(findings.Length == 0, findings);
    });

    private async Task<bool> ServesAsync(string server)
    {
        using var client = mesh.ClientOf(server);
        using var write = await client.PutAsync("/v1/kv/probe", new StringContent(Guid.NewGuid().ToString()));
        using var call = await mesh.Deployment.Web.GetAsync("/");
        return write.IsSuccessStatusCode && call.IsSuccessStatusCode;
    }

    /// <summary>What <c>konsulctl check --strict</c> would fail for.</summary>
    private async Task<string> FindingsAsync(string server)
    {
        using var client = mesh.ClientOf(server);
        var checks = JsonNode.Parse(await client.GetStringAsync("/v1/mesh/check"))!["Checks"]!.AsArray();
        var findings = checks.SelectMany(check => check!["Findings"]!.AsArray()).Where(finding => !IsAboutAMarker(finding!));
        return string.Join(" | ", findings.Select(finding => $"{finding!["Subject"]}: {finding["Message"]}"));
    }

    /// <summary>The intentions that <see cref="Deployment.UntilServingAsync"/> writes name no service, which is a warning.</summary>
    private static bool IsAboutAMarker(JsonNode finding) => ((string)finding["Subject"]!).StartsWith("marker-", StringComparison.Ordinal);
}
