using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests;

/// <summary>From konsulctl through a server with ACLs to a sidecar's files.</summary>
public sealed class SecretDeliveryTests
{
    private const string Management = "5b0f6c1e-7d1a-4a55-9a57-3f1f0d6f2c11";
    private const string Own = "services/default/web/db";

    [Fact]
    public async Task Secrets_OfTheIdentityAndTheToken_FollowRotationDeletionAndPolicy()
    {
        await using var mesh = await MeshHarness.StartAsync("--acl-enabled", "--initial-management-token", Management);
        var directory = Path.Join(mesh.Folder, "secrets");
        await CtlAsync("acl", "policy", "create", "--name", "tls", "--rules", """secret "shared/tls" { policy = "read" }""");
        var token = JsonNode.Parse(
            await CtlAsync("acl", "token", "create", "--service-identity", "web", "--policy-name", "tls", "-o", "json"));
        foreach (var path in (string[])[Own, "services/default/web2/db", "shared/tls"])
            await CtlAsync("secret", "put", path, "value=first");

        await mesh.AddSidecarAsync("web", "web", FreePorts.Next(), "--token", (string)token!["SecretID"]!, "--secrets-dir", directory);

        Assert.Equal(("first", "first", null), (Read(Own), Read("shared/tls"), Read("services/default/web2/db")));
        await CtlAsync("secret", "put", Own, "value=second", "--cas", "1");
        await DeliveredAsync(Own, "second");
        await CtlAsync("secret", "delete", Own);
        await DeliveredAsync(Own, null);
        await CtlAsync("secret", "undelete", Own, "--version", "2");
        await DeliveredAsync(Own, "second");
        await CtlAsync("acl", "policy", "delete", "tls");
        await DeliveredAsync("shared/tls", null);

        Task<string> CtlAsync(params string[] arguments) => Ctl.StandardOutputAsync(mesh, [.. arguments, "--token", Management]);

        Task DeliveredAsync(string path, string? value) => Eventually.TrueAsync(() => Read(path) == value, () => $"{path} is {Read(path)}");

        string? Read(string path)
        {
            try
            {
                return File.ReadAllText(Path.Join(directory, path, "value"));
            }
            catch (IOException e) when (e is FileNotFoundException or DirectoryNotFoundException)
            {
                return null;
            }
        }
    }
}
