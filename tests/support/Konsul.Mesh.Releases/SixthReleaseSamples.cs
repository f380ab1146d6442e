using System.Net;
using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Releases;

/// <summary>Writes the part of a <see cref="SampleState"/> set that the sixth release added.</summary>
internal sealed class SixthReleaseSamples(AdminClient api, string set)
{
    /// <summary>Stored checks are holds by this text, so it is spelled out instead of taken from the product.</summary>
    private const string HeldOutput = "The instance is held until its version has passed its trial";

    private string Service => $"{set}-shop";

    /// <returns>The API paths that show what was written.</returns>
    public async Task<string[]> WriteAsync()
    {
        await WriteDeploymentsAsync();
        return
        [
            $"/v1/mesh/versions?service={Service}", $"/v1/health/connect/{Service}", await WriteClientPrefixAsync(),
            await WritePostgresRootsAsync(),
        ];
    }

    /// <summary>Promotes the version on trial, whose hold must then be lifted while the rejected one stays held.</summary>
    public async Task AssertTrialEndsAsync()
    {
        Assert.Equal("trial", await StateOfAsync("running"));
        await DecideAsync("running", "promote");
        await WaitUntilServingAsync("running");
        Assert.Equal("rejected", await StateOfAsync("aborted"));
    }

    /// <summary>Leaves two released versions, a rejected one, and one on trial.</summary>
    private async Task WriteDeploymentsAsync()
    {
        await RegisterAsync("first", isHeld: false);
        await WaitUntilAsync("first", "released");

        await StartTrialAsync("promoted");
        await DecideAsync("promoted", "promote");
        await WaitUntilServingAsync("promoted");

        await StartTrialAsync("aborted");
        await DecideAsync("aborted", "abort");

        await StartTrialAsync("running");
    }

    private async Task StartTrialAsync(string version)
    {
        await RegisterAsync(version, isHeld: true);
        await WaitUntilAsync(version, "trial");
    }

    /// <summary>The guard has the longest duration, so that no trial ends by itself during a test.</summary>
    private Task<string> RegisterAsync(string version, bool isHeld)
    {
        var hold = $$"""
            , {"CheckID": "konsul-guard:{{version}}", "Name": "hold", "ServiceID": "{{version}}", "Status": "critical",
               "Output": "{{HeldOutput}}"}
            """;
        return api.PutAsync("/v1/catalog/register", $$"""
            {"Node": "{{Service}}", "Address": "192.0.2.6",
             "Service": {"ID": "{{version}}", "Service": "{{Service}}", "Port": 8443, "Connect": {"Native": true},
                         "Meta": {"konsul-version": "{{version}}", "konsul-guard": "30m"} },
             "Checks": [{"CheckID": "up:{{version}}", "Name": "up", "ServiceID": "{{version}}", "Status": "passing"}
                        {{(isHeld ? hold : "")}}]}
            """);
    }

    private Task<string> DecideAsync(string version, string action) =>
        api.SendAsync(HttpMethod.Post, $"/v1/mesh/versions?service={Service}&version={version}&action={action}");

    private Task WaitUntilAsync(string version, string state) =>
        Eventually.HoldsAsync($"the version {version} of {Service} is in the state {state}", async () =>
            await StateOfAsync(version) == state);

    private Task WaitUntilServingAsync(string version) =>
        Eventually.HoldsAsync($"the hold of the version {version} of {Service} is lifted", async () =>
        {
            var checks = await api.GetAsync($"/v1/health/checks/{Service}?consistent");
            return !checks.Contains($"konsul-guard:{version}", StringComparison.Ordinal);
        });

    private async Task<string?> StateOfAsync(string version)
    {
        var versions = JsonNode.Parse(await api.GetAsync($"/v1/mesh/versions?service={Service}&version={version}&consistent"))!;
        return (string?)versions.AsArray().SingleOrDefault()?["State"];
    }

    private async Task<string> WriteClientPrefixAsync()
    {
        var name = $"{set}-networks";
        await api.PutAsync("/v1/config", $$"""{"Kind": "service-defaults", "Name": "{{name}}", "Protocol": "http"}""");
        await api.PutAsync("/v1/config", $$"""{"Kind": "rate-limit", "Name": "{{name}}", "Limits": [{{SampleSidecar.NetworkLimit}}]}""");
        return $"/v1/config/rate-limit/{name}";
    }

    private async Task<string> WritePostgresRootsAsync()
    {
        var path = $"/v1/database/config/{set}-verified";
        var connection = new JsonObject
        {
            ["connection_url"] = "postgresql://db.invalid/shop?sslmode=verify-full",
            ["username"] = "konsul",
            ["password"] = "sample",
            ["tls_ca"] = ExternalCa.Root().Pem,
            ["verify_connection"] = false,
        };
        await api.SendAsync(HttpMethod.Post, path, connection.ToJsonString(), HttpStatusCode.NoContent);
        return path;
    }
}
