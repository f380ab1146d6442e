using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.TestKit.Tests;

/// <summary>eng/test/suites.sh covers the repository, and selects the suites that can find a change's faults.</summary>
public sealed class SuiteTableTests
{
    private const string Features = "controlplane/Konsul.Mesh.Server/Features";
    private const string Controller = "controlplane/Konsul.Mesh.Kubernetes";

    [Fact]
    public async Task Table_OfThisCheckout_HasEveryPathAndNoStaleInput()
    {
        Assert.SkipUnless(Path.Exists(Path.Combine(Programs.Root, ".git")), "this is not a Git checkout");

        var (code, output) = await ScratchRepository.RunInAsync(Programs.Root, "eng/test/verify.sh --check");

        Assert.True(code == 0, output);
    }

    [Theory]
    [InlineData("docs/guides/routing.md", "gate site", "jit")]
    [InlineData("proxy/Konsul.Mesh.Http/README.md", "gate site", "jit")]
    [InlineData("docs/tutorial.md", "gate site tutorials", "jit")]
    [InlineData("tests/unit/Konsul.Mesh.Dns.Tests/NewTests.cs", "gate", "jit")]
    [InlineData($"{Features}/Rollouts/Judge.cs", "gate simulation cluster", "jit")]
    [InlineData("proxy/Konsul.Mesh.Proxy.Core/Routing/Router.cs", "gate long e2e library framework neighbors", "jit")]
    [InlineData("controlplane/Konsul.Mesh.State/Kv/KvTable.cs", "gate simulation upgrade cluster", "jit")]
    [InlineData($"{Controller}/Cni/Daemon.cs", "gate manifests k8s-cni", "native")]
    public async Task Change_ToOnePath_SelectsOnlyItsSuites(string path, string suites, string programs)
    {
        Assert.Contains($"Suites to run: {suites}. Programs: {programs}.", await SelectAsync(path), StringComparison.Ordinal);
    }

    /// <summary>Each of these had a fault that the gate missed and this suite found.</summary>
    [Theory]
    [InlineData($"{Controller}/TrimmerRoots.xml", "k8s-cni")]
    [InlineData($"{Features}/Federation/DirectoryStore.cs", "wan")]
    [InlineData($"{Features}/Diagnostics/Explain/CallExplainer.cs", "e2e")]
    [InlineData("core/Konsul.Mesh.Model/Versioning/ServerFeatures.cs", "upgrade")]
    [InlineData("proxy/Konsul.Mesh.Proxy.Control/StreamWatchdog.cs", "k8s-nodes")]
    [InlineData("proxy/Konsul.Mesh.Proxy.Xds/Ads/AdsSession.cs", "proxyless")]
    public async Task Change_ThatOnceBrokeASuite_SelectsIt(string path, string suite)
    {
        Assert.Matches($"(?m)^{suite} +would run, for {path}$", await SelectAsync(path));
    }

    private static async Task<string> SelectAsync(string path)
    {
        using var repository = new ScratchRepository("eng/test/verify.sh", "eng/test/steps.sh", "eng/test/suites.sh");
        await repository.CommitAsync();
        repository.Write(path, "changed");
        return await repository.RunAsync("DRY_RUN=1 eng/test/verify.sh");
    }
}
