using System.CommandLine;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Ca;

/// <summary>Requests and output shared by the commands that start a rotation.</summary>
internal static class CaApi
{
    public const string RotationPath = "/v1/connect/ca/rotation";

    public static readonly Option<bool> Force = new("--force-without-cross-signing")
    {
        Description = "Rotate even if the active root cannot cross-sign the new one; peers that miss the new root fail their handshakes",
    };

    public static async Task<JsonNode> GetRotationAsync(Invocation run) =>
        (await run.Api.GetAsync(RotationPath, run.Cancellation)).Object();

    /// <summary>Changes the given CA settings and keeps the others. Returns the id of the root that this published, if any.</summary>
    public static async Task<string?> ConfigureAsync(Invocation run, JsonObject config)
    {
        var before = NewestRoot(await GetRotationAsync(run));
        var body = new JsonObject { ["Config"] = config, ["Merge"] = true, ["ForceWithoutCrossSigning"] = run.Value(Force) };
        await run.Api.PutAsync("/v1/connect/ca/configuration", body, run.Cancellation);
        var after = NewestRoot(await GetRotationAsync(run));
        return after == before ? null : after;
    }

    public static CommandResult Published(string id) => Result(
        id,
        $"Published root {id}. It becomes active once servers and proxies trust it; see konsulctl ca status.\n"
        + "Proxies learn it themselves. Renew the ca.pem of konsulctl and Prometheus from konsulctl ca roots --pem.");

    public static CommandResult Result(string id, string message) =>
        new() { Data = new JsonObject { ["RootID"] = id }, Names = [id], Message = message };

    private static string NewestRoot(JsonNode status) => status.Member("Publishing")?.Text("RootID") ?? status.Text("ActiveRootID");
}
