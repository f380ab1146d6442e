using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text.Json;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Clients;

/// <summary>ACLs from the first token to the last right: node-consul bootstraps, konsulctl gives a developer a role.</summary>
public sealed class AclClientTests
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(2);

    [Fact]
    public async Task BootstrapByNodeConsul_RolesByKonsulctl_TokensMayDoWhatTheirRolesSay()
    {
        var packages = Path.Combine(Programs.Root, "tests", "integration", "Konsul.Mesh.Server.Tests", "interop");
        var obstacle = await NodePackages.WhyNotAsync(packages);
        Assert.SkipWhen(obstacle is not null, obstacle ?? "");

        using var folder = new TemporaryFolder();
        await using var server = await ServerProcess.StartAsync(folder.Path, "--acl-enabled");
        await using var client = ProgramProcess.Start(
            "node-consul", "node", [Script("acl.mjs"), server.HttpPort.ToString(CultureInfo.InvariantCulture)],
            new Dictionary<string, string> { ["NODE_MODULES"] = packages });
        Assert.True(await client.WaitForExitAsync(WaitTimeout) == 0, client.Output);
        var manager = client.Lines.Last(l => l.Length > 0).Trim();

        await CtlAsync(server, manager, "rbac", "role", "create", "--name", "developer", "--policies", "kv-read,service-read");
        var assigned = await CtlAsync(server, manager, "rbac", "assign", "--user", "alice", "--role", "developer", "-o", "json");
        var alice = JsonElement.Parse(assigned).GetProperty("SecretID").GetString()!;
        Assert.Equal("1", (await CtlAsync(server, alice, "kv", "get", "a")).Trim());
        await CtlAsync(server, alice, refused: true, "kv", "set", "a", "2");

        // The same token may write from the moment that its user is given the role.
        await CtlAsync(server, manager, "rbac", "role", "create", "--name", "devops", "--policies", "kv-write");
        await CtlAsync(server, manager, "rbac", "assign", "--user", "alice", "--role", "devops");
        await CtlAsync(server, alice, "kv", "set", "a", "2");

        // Tokens outlive the process.
        await server.KillAsync();
        await server.StartAgainAsync();
        Assert.Equal("2", (await CtlAsync(server, alice, "kv", "get", "a")).Trim());
        await CtlAsync(server, "00000000-1111-2222-3333-444444444444", refused: true, "kv", "get", "a");
    }

    private static Task<string> CtlAsync(ServerProcess server, string token, params string[] arguments) => CtlAsync(server, token, refused: false, arguments);

    private static async Task<string> CtlAsync(ServerProcess server, string token, bool refused, params string[] arguments)
    {
        await using var process = ProgramProcess.Start(
            "konsulctl", Programs.Ctl, [.. arguments, "--timeout", "60s", "--address", server.Http.BaseAddress!.ToString()], new Dictionary<string, string> { ["KONSUL_TOKEN"] = token });
        var code = await process.WaitForExitAsync(WaitTimeout);
        Assert.True(code != 0 == refused, $"{string.Join(' ', arguments)}: {code} {process.Output}");
        return refused ? process.Output : process.StandardOutput;
    }

    private static string Script(string name, [CallerFilePath] string file = "") => Path.Combine(Path.GetDirectoryName(file)!, name);
}
