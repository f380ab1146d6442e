using System.Globalization;
using Konsul.Mesh.TestKit.Processes;
using YamlDotNet.RepresentationModel;
using static Konsul.Mesh.Manifests.Tests.ManifestFiles;

namespace Konsul.Mesh.Manifests.Tests;

/// <summary>The shipped manifests pass the API server's validation and this project's rules.</summary>
public sealed class ManifestsTests(ApiServer server)
{
    [Theory]
    [InlineData("base")]
    [InlineData("overlays/dev")]
    public async Task Check_ShippedManifests_FindsNothing(string folder) =>
        Assert.Equal("", await CheckAsync(server, At(folder), At("samples")));

    [Fact]
    public async Task DevOverlay_HasOneServerAndNoJoinToken()
    {
        var rendered = await RenderAsync("overlays/dev");

        Assert.Equal("1", (string?)Find(rendered, "StatefulSet", "konsul-server")["spec"]["replicas"]);
        Assert.Contains("--bootstrap-expect=1", rendered, StringComparison.Ordinal);
        Assert.DoesNotContain("retry-join", rendered, StringComparison.Ordinal);
        Assert.DoesNotContain("konsul-join", rendered, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Base_Servers_ExpectAndJoinEveryReplica()
    {
        var rendered = await RenderAsync("base");

        var spec = Find(rendered, "StatefulSet", "konsul-server")["spec"];
        var replicas = int.Parse((string)spec["replicas"]!, CultureInfo.InvariantCulture);
        var arguments = ((YamlSequenceNode)spec["template"]["spec"]["containers"][0]["args"]).Select(a => (string)a!).ToList();
        var join = arguments.Single(a => a.StartsWith("--retry-join=", StringComparison.Ordinal))["--retry-join=".Length..].Split(',');
        Assert.Contains($"--bootstrap-expect={replicas}", arguments);
        Assert.Equal(Enumerable.Range(0, replicas).Select(i => $"konsul-server-{i}.{spec["serviceName"]}.konsul-system.svc:7000"), join);
        Assert.Equal("Parallel", (string?)spec["podManagementPolicy"]);
        Assert.Equal("true", (string?)Find(rendered, "Service", "konsul-server-peers")["spec"]["publishNotReadyAddresses"]);
    }

    [Fact]
    public async Task Options_UsedByManifests_AreInTheProgramsHelp()
    {
        Assert.SkipUnless(File.Exists(Path.Combine(Programs.Folder, "konsul-server")), $"no programs in {Programs.Folder}");

        Assert.Equal("", await CheckAsync(server, "--programs", Programs.Folder, At("base"), At("samples")));
    }
}
