using Konsul.Mesh.TestKit.Network;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Deployments;

/// <summary><see cref="Hosts"/> that skip the test where they cannot run, and write to its output.</summary>
internal static class TestHosts
{
    public static async Task<Hosts> CreateAsync(params string[] names)
    {
        if (await NetworkNamespaces.WhyNotAsync() is { } reason)
            Assert.Skip(reason);
        var hosts = await Hosts.CreateAsync(names);
        hosts.Log = text => TestContext.Current.TestOutputHelper?.WriteLine(text);
        return hosts;
    }

    /// <summary>An nginx on port 8080 with the given directive for every path.</summary>
    public static void StartApp(this Hosts hosts, string host, string directive)
    {
        Assert.SkipWhen(Programs.Find("nginx") is null, "nginx is not installed");
        hosts.StartNginx(host, [(8080, directive)]);
    }
}
