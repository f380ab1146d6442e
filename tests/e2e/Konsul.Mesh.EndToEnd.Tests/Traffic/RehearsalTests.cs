using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.EndToEnd.Tests.Traffic;

[Collection(nameof(SharedTrafficMesh))]
public sealed class RehearsalTests(TrafficMesh mesh) : IAsyncLifetime
{
    public async ValueTask InitializeAsync()
    {
        Assert.Equal(TrafficMesh.Usual, await mesh.SendAsync(TrafficMesh.Usual.Keys));
        await mesh.CountedAsync();

        // Those counts come from the sources, and paths from the destination. Reversing every outcome makes a server list all that it has.
        const string Rules = """
            "Permissions":[{"Action":"allow","HTTP":{"PathPrefix":"/admin"}},{"Action":"deny","HTTP":{"PathPrefix":"/"}}]
            """;
        const string Reversed = $$"""
            {"Entries":[{"Kind":"service-intentions","Name":"api","Sources":[{"Name":"web",{{Rules}}},{"Name":"job",{{Rules}}}]}]}
            """;
        for (var server = 0; server < mesh.Cluster.Size; server++)
        {
            await Eventually.HoldsAsync($"server {server} has the paths", async () =>
            {
                var result = await mesh.ApiAsync(server, "/v1/mesh/intentions/rehearse", Reversed, HttpMethod.Post);
                var changes = result["Changes"]!.AsArray();
                return TrafficMesh.Usual.Keys.All(call => call.IsTcp || changes.Any(c => $"{c!["Path"]}".Length > 0 && IsAbout(c, call)));
            });
        }
    }

    public async ValueTask DisposeAsync() => await mesh.RestoreIntentionsAsync();

    [Fact]
    public async Task Rehearse_L4AndL7Changes_PredictsWhatSidecarsThenEnforce()
    {
        const string Change = """
            Kind: service-intentions
            Name: api
            Sources:
              - {Name: marker-change, Action: deny}
              - {Name: job, Action: deny}
              - Name: web
                Permissions:
                  - {Action: deny, HTTP: {PathRegex: "/orders/[0-9]+"}}
                  - {Action: allow, HTTP: {PathPrefix: /, Methods: [GET]}}
                  - {Action: deny, HTTP: {PathPrefix: /}}
            ---
            Kind: service-intentions
            Name: db
            Sources:
              - {Name: marker-change, Action: deny}
              - {Name: job, Action: allow}
              - {Name: web, Action: deny}
            """;

        await using var rehearsal = mesh.StartCtl(2, ["intention", "rehearse", "-f", "-", "--allow-gaps", "-o", "json"], input: Change);
        var code = await rehearsal.WaitForExitAsync();
        await WriteAsync(Change);
        await mesh.EnforcedAsync("marker-change");
        var enforced = await mesh.SendAsync(TrafficMesh.Usual.Keys);

        var changes = JsonNode.Parse(rehearsal.StandardOutput)!["Changes"]!;
        string Predicted(Call call) => changes.AsArray().SingleOrDefault(c => IsAbout(c!, call))?["Effect"]!.ToString() ?? "unchanged";
        string Actual(Call call) => (TrafficMesh.Usual[call] == Outcome.Denied, enforced[call] == Outcome.Denied) switch
        {
            (false, true) => "deny",
            (true, false) => "allow",
            _ => "unchanged",
        };
        Assert.Equal(1, code);
        Assert.All(enforced.Keys, call => Assert.Equal(Actual(call), Predicted(call)));
        Assert.Equal(["unchanged", "deny", "deny", "unchanged", "allow", "deny", "deny", "allow"], enforced.Keys.Select(Actual));
    }

    [Fact]
    public async Task Suggest_WrittenWithAWildcardDeny_KeepsObservedCallsAndDeniesOthers()
    {
        const string DenyAll = """
            {"Kind":"service-intentions","Name":"*","Sources":[{"Name":"*","Action":"deny"},{"Name":"marker-wildcard","Action":"deny"}]}
            """;

        var (code, suggestion) = await mesh.CtlAsync(1, ["intention", "suggest", "--quiet"]);
        var entries = $"{suggestion}\n---\n{DenyAll}";
        var rehearsal = await mesh.CtlAsync(0, ["intention", "rehearse", "-f", "-", "--allow-gaps"], input: entries);
        await WriteAsync(entries);
        await mesh.EnforcedAsync("marker-wildcard");

        Assert.Equal((0, 0), (code, rehearsal.Code));
        Assert.Equal(TrafficMesh.Usual, await mesh.SendAsync(TrafficMesh.Usual.Keys));
        await using var cron = await mesh.StartCallerAsync("cron", 1);
        Assert.Equal(Outcome.Denied, await mesh.SendAsync(new Call("cron", "db")));
        await mesh.CountedAsync();
    }

    [Fact]
    public async Task Rehearse_SidecarThatDoesNotReport_IsAStatedGap()
    {
        await using var quiet = await mesh.StartCallerAsync("quiet", 1, "--report-traffic", "false");
        await Eventually.HoldsAsync("server 0 has the sidecar", async () =>
            (await mesh.ApiAsync(0, "/v1/catalog/connect/quiet?stale")).AsArray().Count == 1);

        var (code, output) = await mesh.CtlAsync(0, ["intention", "rehearse", "-f", "-"], input: """
            {"Kind":"service-intentions","Name":"quiet","Sources":[{"Name":"*","Action":"deny"}]}
            """);

        Assert.Equal(1, code);
        Assert.Contains("Gap: The proxy of quiet does not report traffic", output, StringComparison.Ordinal);
    }

    private static bool IsAbout(JsonNode change, Call call) =>
        $"{change["Source"]} {change["Destination"]}" == $"{call.Source} {call.Destination}"
        && $"{change["Method"]} {change["Path"]}" is var request
        && (request == " " || request == $"{call.Method} {call.Path.Split('?')[0]}");

    private async Task WriteAsync(string entries)
    {
        var (code, output) = await mesh.CtlAsync(0, ["config", "write", "-"], input: entries);
        Assert.True(code == 0, output);
    }
}
