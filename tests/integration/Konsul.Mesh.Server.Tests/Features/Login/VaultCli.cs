using System.Text.Json.Nodes;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Server.Tests.Features.Login;

/// <summary>HashiCorp's <c>vault</c> with a home directory of its own, where <c>vault login</c> keeps its token.</summary>
internal sealed class VaultCli(TestServer server) : IDisposable
{
    private readonly TemporaryFolder _home = new();

    /// <returns>Null if the output is not JSON.</returns>
    public async Task<JsonNode?> RunAsync(string? token, params string[] arguments)
    {
        var program = Programs.FindInstalled("vault");
        Assert.SkipWhen(program is null, "vault is not installed");
        var environment = new Dictionary<string, string>
        {
            ["HOME"] = _home.Path,
            ["CHECKPOINT_DISABLE"] = "1",
            ["VAULT_ADDR"] = server.Client.BaseAddress!.GetLeftPart(UriPartial.Authority),
            ["VAULT_TOKEN"] = token ?? "",
            ["VAULT_FORMAT"] = "json",
        };
        await using var vault = ProgramProcess.Start("vault", program, arguments, environment);
        Assert.True(await vault.WaitForExitAsync() == 0, vault.Output);
        return vault.StandardOutput is ['{' or '[', ..] json ? JsonNode.Parse(json) : null;
    }

    public void Dispose() => _home.Dispose();
}
