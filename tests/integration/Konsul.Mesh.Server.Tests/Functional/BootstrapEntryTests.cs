using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Server.ConsulAgent;

namespace Konsul.Mesh.Server.Tests.Functional;

public sealed class BootstrapEntryTests
{
    [Fact]
    public async Task Start_BootstrapEntries_AreWrittenOnlyIfAbsent()
    {
        await using var server = await StartAsync("""
            autopilot { cleanup_dead_servers = false }
            config_entries {
              bootstrap { kind = "service-intentions" name = "*" sources { name = "*" action = "deny" } }
              bootstrap { kind = "service-resolver" name = "old" redirect { service = "web" service_subset = "v1" } }
              bootstrap = [{ Kind = "service-resolver" Name = "web" Subsets "v1" {} ConnectTimeout = "3s" }]
            }
            """);

        var intention = Assert.Single((await server.GetAsync("/v1/connect/intentions")).Json.EnumerateArray());
        Assert.Equal("deny", intention.GetProperty("Action").GetString());
        Assert.Equal(2, (await server.GetAsync("/v1/config/service-resolver")).Json.GetArrayLength());
        Assert.False((await server.GetAsync("/v1/operator/autopilot/configuration")).Json.GetProperty("CleanupDeadServers").GetBoolean());

        await server.MustPutAsync("/v1/config", """{"Kind":"service-resolver","Name":"web","Subsets":{"v1":{}},"ConnectTimeout":"9s"}""");
        await server.MustPutAsync("/v1/operator/autopilot/configuration", """{"CleanupDeadServers":true}""");
        await server.MustPutAsync("/v1/agent/reload");

        Assert.Equal("9s", (await server.GetAsync("/v1/config/service-resolver/web")).Json.GetProperty("ConnectTimeout").GetString());
        Assert.True((await server.GetAsync("/v1/operator/autopilot/configuration")).Json.GetProperty("CleanupDeadServers").GetBoolean());
    }

    [Fact]
    public async Task Start_EntryThatConflicts_Fails()
    {
        var error = await Assert.ThrowsAsync<StartupException>(() => StartAsync("""
            config_entries { bootstrap {
              kind = "service-intentions" name = "db" sources { name = "*" permissions { action = "deny" http { path_prefix = "/" } } }
            } }
            """));

        Assert.Equal(ExitCode.Usage, error.ExitCode);
        Assert.StartsWith("config_entries.bootstrap: service-intentions/db: ", error.Message, StringComparison.Ordinal);
    }

    private static Task<TestServer> StartAsync(string hcl) =>
        TestServer.StartAsync(around: parts => parts with { Declared = () => AgentStart.Read(["-dev", "-hcl", hcl])!.Declared });
}
