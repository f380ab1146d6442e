using Konsul.Mesh.EndToEnd.Tests.Deployments;
using Konsul.Mesh.TestKit.Network;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Soak;

/// <summary>
/// Faults that are injected from outside the product. <see cref="Fault.Component"/> is a pattern for a finding that names the true cause.
/// </summary>
internal sealed class OutsideFaults(WatchedMesh mesh, ImpatientClient client, Random random)
{
    private const string Firewall = "firewall|network";
    private const string SlowApp = "reach the app|is slow";

    private static readonly string[] Apis = ["api0", "api1"];

    public Fault[] Draw()
    {
        string[] pair = [.. Deployment.Servers.Skip(1).Concat(Deployment.Workloads).OrderBy(_ => random.Next()).Take(2)];
        Fault[] faults =
        [
            Cut("firewall-instances", ["web0"], Apis, Firewall),
            Cut("firewall-servers-of-caller", ["web0"], Deployment.Servers, Firewall),
            Cut("firewall-servers-of-instances", Apis, Deployment.Servers, Firewall),
            Cut("firewall-caller", ["web0"], [.. Apis, .. Deployment.Servers], "cut off"),
            Cut($"firewall-any {pair[0]} {pair[1]}", [pair[0]], [pair[1]], cause: null),
            Filter("firewall-resets", $"ip saddr {mesh.Hosts["web0"].Address} meta l4proto tcp reject with tcp reset", Firewall),
            Filter("firewall-apps", "tcp dport 8080 drop", "to its app|127.0.0.1:8080"),
            Stop("stopped-apps", WatchedMesh.Apps, SlowApp),
            Stop("stopped-one-app", [WatchedMesh.Apps[1]], "avoids api.* on api1"),
            Flag("failing-one-app", $"{WatchedMesh.Apps[1]}-fails", "avoids api.* on api1"),
            Flag("slow-database", WatchedMesh.SlowDatabaseFile, "api => db became slow"),
            Stop("stopped-sidecars", Apis, "Not connected.*api|on api.*proxy has stopped"),
            Stop("stopped-caller", ["web0"], "Not connected.*web|on web0 .*proxy has stopped"),
            Stop("stopped-server", ["s2"], "s2: The server is unreachable"),
            Delete("web"),
            Delete("api"),
            Delete(WatchedMesh.Agent),
            Narrow("web", "may not read any instance of api with its sidecar", """
                service_prefix "web" { policy = "write" } service "api" { policy = "read" } node_prefix "" { policy = "read" }
                """),
            Narrow("api", "proxy of api.*lacks a permission", """service_prefix "" { policy = "read" }"""),
            Unwritable("cache-web0", "proxy web.*cache", () => mesh.Deployment.SetIntentionAsync($"marker-{random.Next()}", "*", "deny")),
            Unwritable($"cache-{WatchedMesh.Agent}", "agent vm: Cannot save", RegisterAtAgentAsync),
            Unwritable("backups", "snapshot was not saved", () => Task.CompletedTask),
            Of("overload", SlowApp, () => OverloadAsync(true), () => OverloadAsync(false)),
        ];
        random.Shuffle(faults);
        return faults;
    }

    private static Fault Of(string name, string? cause, Func<Task> inject, Func<Task> undo) =>
        Fault.Hold(name, [], inject, undo) with { Component = cause is null ? null : () => cause };

    private Fault Cut(string name, string[] some, string[] others, string? cause)
    {
        var names = mesh.Hosts.Names.ToList();
        var links = from one in some.Select(host => names.IndexOf(host))
                    from other in others.Select(host => names.IndexOf(host))
                    from link in (Link[])[new(one, other), new(other, one)]
                    select link;
        return Of(name, cause, () => mesh.Hosts.Network.CutAsync(links), mesh.Hosts.Network.HealAsync);
    }

    /// <summary>A rule for what arrives at the hosts of api.</summary>
    private Fault Filter(string name, string rule, string cause)
    {
        return Of(name, cause, InjectAsync, () => Task.WhenAll(Apis.Select(host => mesh.RunAsync(host, "nft delete table inet outside"))));

        async Task InjectAsync()
        {
            await File.WriteAllTextAsync(
                mesh.Hosts.PathOf("outside.nft"),
                $"table inet outside {{\nchain input {{\ntype filter hook input priority 0;\n{rule}\n}}\n}}\n");
            await Task.WhenAll(Apis.Select(host => mesh.RunAsync(host, "nft -f ~/outside.nft")));
        }
    }

    private Fault Stop(string name, string[] units, string? cause)
    {
        return Of(name, cause, () => SendAsync(Signal.Stop), () => SendAsync(Signal.Continue));

        Task SendAsync(Signal signal)
        {
            Array.ForEach(units, unit => mesh.Deployment[unit].Send(signal));
            return Task.CompletedTask;
        }
    }

    /// <summary>A fault of an app that lasts while a file exists.</summary>
    private Fault Flag(string name, string file, string cause) =>
        Of(name, cause, () => mesh.RunAsync("s0", $"touch ~/{file}"), () => mesh.RunAsync("s0", $"rm ~/{file}"));

    private Fault Delete(string user) =>
        Of($"token-deleted-{user}", $"{user} .*token was deleted", () => mesh.DeleteTokenAsync(user), () => mesh.CreateTokenAsync(user));

    private Fault Narrow(string user, string cause, string rules) =>
        Of($"token-narrowed-{user}", cause, () => mesh.NarrowTokenAsync(user, rules), () => mesh.RestoreTokenAsync(user));

    /// <param name="provoke">Gives the folder's user something to write.</param>
    private Fault Unwritable(string folder, string cause, Func<Task> provoke)
    {
        return Of($"unwritable-{folder}", cause, InjectAsync, () => mesh.RunAsync("s0", $"chmod -R u+w ~/{folder}"));

        async Task InjectAsync()
        {
            await mesh.RunAsync("s0", $"chmod -R a-w ~/{folder}");
            await provoke();
        }
    }

    private async Task RegisterAtAgentAsync()
    {
        var service = new { Name = "cron", Port = random.Next(1, 9999) };
        var refused = await Assert.ThrowsAsync<HttpRequestException>(
            () => mesh.Deployment.CallAsync(WatchedMesh.AgentUnit, HttpMethod.Put, "/v1/agent/service/register", service));
        Assert.Contains("cannot save its registrations", refused.Message, StringComparison.Ordinal);
    }

    /// <summary>Each instance can then serve 40 calls a second, and gets 80.</summary>
    private async Task OverloadAsync(bool isOn)
    {
        client.PerTick = isOn ? 16 : 1;
        await mesh.RunAsync("s0", $"{(isOn ? "touch" : "rm")} ~/{WatchedMesh.OverloadFile}");
    }
}
