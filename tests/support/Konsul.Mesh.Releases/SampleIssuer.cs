using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Releases;

/// <summary>Makes a server follow Vault through the API, so that it stores the encrypted settings and the issuer's status.</summary>
public static class SampleIssuer
{
    public const string Rotation = "/v1/connect/ca/rotation";
    public const string RootName = "Sample Vault Root";

    /// <summary>Returns once an intermediate from Vault signs the leaves.</summary>
    public static async Task FollowAsync(AdminClient api, VaultProcess vault)
    {
        await vault.NewRootAsync(RootName);
        var settings = new JsonObject
        {
            ["Address"] = vault.Address,
            ["Token"] = await vault.NewTokenAsync(),
            ["RootPKIPath"] = "pki",
            ["IntermediateCertTTL"] = "48h",
            ["CAFile"] = vault.CaFile,
        };
        await api.PutAsync("/v1/connect/ca/configuration", $$"""{"Provider": "vault", "Config": {{settings}} }""");
        await Eventually.HoldsAsync("Vault's intermediate signs", async () =>
            await api.FieldAsync("Stage", HttpMethod.Get, Rotation) == "retiring");
    }

    /// <summary>The configuration shows Vault's settings only if the server can decrypt them.</summary>
    public static Task<HashSet<string>> DumpAsync(AdminClient api) =>
        ApiDump.ReadAsync(api.GetAsync, ["/v1/connect/ca/configuration", "/v1/connect/ca/roots"]);

    public static async Task<X509Certificate2> ActiveIntermediateAsync(AdminClient api)
    {
        var roots = JsonNode.Parse(await api.GetAsync("/v1/connect/ca/roots"))!["Roots"]!.AsArray();
        var active = roots.Single(root => (bool)root!["Active"]!)!;
        return X509Certificate2.CreateFromPem((string)active["IntermediateCerts"]![0]!);
    }
}
