using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Releases;

/// <summary>Rotates the root and waits until the new one signs. The old root stays in the trust bundle.</summary>
public static class SampleCa
{
    private const string Rotation = "/v1/connect/ca/rotation";

    public static Task RotateAsync(AdminClient api) => RotateAsync(api, Rotation, "");

    public static Task RotateToRsaAsync(AdminClient api) =>
        ConfigureAsync(api, new() { ["PrivateKeyType"] = "rsa", ["PrivateKeyBits"] = 2048 });

    public static Task RotateToIntermediateAsync(AdminClient api)
    {
        var ca = ExternalCa.Root().Issue("Mesh CA");
        return ConfigureAsync(api, new() { ["RootCert"] = ca.ChainPem, ["PrivateKey"] = ca.KeyPem });
    }

    private static Task ConfigureAsync(AdminClient api, JsonObject config) =>
        RotateAsync(api, "/v1/connect/ca/configuration", $$"""{"Config": {{config}} }""");

    private static async Task RotateAsync(AdminClient api, string path, string body)
    {
        var before = await ActiveRootAsync();
        await api.PutAsync(path, body);
        await Eventually.HoldsAsync("the new root signs", async () =>
            await ActiveRootAsync() != before && await api.FieldAsync("Stage", HttpMethod.Get, Rotation) == "retiring");

        Task<string> ActiveRootAsync() => api.FieldAsync("ActiveRootID", HttpMethod.Get, "/v1/connect/ca/roots");
    }
}
