using System.Text.RegularExpressions;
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

    [Fact]
    public async Task NightlySuites_OfTheTable_AreAllInTheNightlyWorkflow()
    {
        const string Script = """
            . eng/test/table.sh
            for name in "${names[@]}"; do [ "${when[$name]}" != nightly ] || echo "test-$name"; done | sort
            """;

        var (_, targets) = await ScratchRepository.RunInAsync(Programs.Root, Script);

        var workflow = File.ReadAllText(Path.Combine(Programs.Root, ".github/workflows/nightly.yml"));
        Assert.Contains($"target: [{string.Join(", ", targets.Split('\n'))}]", workflow, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("docs/guides/routing.md", "gate site", "")]
    [InlineData("proxy/Konsul.Mesh.Http/README.md", "gate site", "")]
    [InlineData("docs/tutorial.md", "gate site tutorials", "package")]
    [InlineData("Konsul.Mesh.sln", "gate", "")]
    [InlineData("tests/unit/Konsul.Mesh.Dns.Tests/NewTests.cs", "gate repeat", "")]
    [InlineData($"{Features}/Rollouts/Judge.cs", "gate simulation cluster", "")]
    [InlineData(
        "proxy/Konsul.Mesh.Proxy.Core/Gateways/Ingress/IngressPipeline.cs",
        "gate long e2e defaults library framework replacements neighbors workloads",
        "k8s-chart")]
    [InlineData($"{Controller}/GatewayApi/RuleTranslator.cs", "gate manifests", "k8s-chart")]
    [InlineData($"{Controller}/Deployments/GateWriter.cs", "gate manifests", "k8s-chart k8s-tutorial")]
    [InlineData("eng/k8s/library/App.cs", "gate", "k8s-chart")]
    [InlineData($"{Controller}/Cni/Daemon.cs", "gate manifests", "k8s-cni")]
    [InlineData("cli/Konsul.Mesh.Cli/Konsul.Mesh.Cli.csproj", "gate e2e smoke", "e2e smoke package")]
    public async Task Change_ToOnePath_SelectsOnlyItsSuites(string path, string suites, string leftForTestAll)
    {
        var output = await SelectAsync(path);

        Assert.Contains($"Suites to run: {suites}. Programs: jit.", output, StringComparison.Ordinal);
        Assert.Equal(leftForTestAll, Regex.Match(output, "Left for make test-all: ([^.]+)").Groups[1].Value);
    }

    /// <summary>No row names this project. The proxy, the server and the controller reach it through their references.</summary>
    [Fact]
    public async Task Change_ToAReferencedProject_SelectsTheSuitesOfItsUsers()
    {
        const string Changed = "core/Konsul.Mesh.Net/SharedTlsContext.cs";

        var output = await SelectAsync(Changed, "NATIVE=1");

        string[] suites = ["cluster", "library", "neighbors", "upgrade", "k8s-chart"];
        Assert.All(suites, suite => Assert.Matches($"(?m)^{suite} +would run, for {Changed}$", output));
    }

    /// <summary>Each of these had a fault that the gate missed and this suite found.</summary>
    [Theory]
    [InlineData($"{Controller}/TrimmerRoots.xml", "k8s-cni")]
    [InlineData($"{Features}/Federation/DirectoryStore.cs", "wan")]
    [InlineData($"{Features}/Diagnostics/Explain/CallExplainer.cs", "e2e")]
    [InlineData("core/Konsul.Mesh.Model/Versioning/ServerFeatures.cs", "upgrade")]
    [InlineData("proxy/Konsul.Mesh.Proxy.Control/StreamWatchdog.cs", "k8s-nodes")]
    [InlineData("proxy/Konsul.Mesh.Proxy.Xds/Ads/AdsSession.cs", "proxyless")]
    [InlineData("CHANGELOG.md", "package")]
    public async Task Change_ThatOnceBrokeASuite_SelectsIt(string path, string suite)
    {
        Assert.Matches($"(?m)^{suite} +would run, for {path}$", await SelectAsync(path, "NATIVE=1"));
    }

    private static async Task<string> SelectAsync(string path, string variables = "")
    {
        string[] parents = ["agent", "ca", "cli", "client", "controlplane", "core", "proxy", "tests/support"];
        var projects = parents
            .SelectMany(parent => Directory.GetDirectories(Path.Combine(Programs.Root, parent)))
            .SelectMany(folder => Directory.GetFiles(folder, "*.csproj"))
            .Select(project => Path.GetRelativePath(Programs.Root, project));
        using var repository = new ScratchRepository([.. ScratchRepository.VerifyScripts, "eng/test/suites.sh", .. projects]);
        await repository.CommitAsync();
        await repository.RunAsync($"mkdir -p $(dirname {path}) && echo >>{path}");
        return await repository.RunAsync($"DRY_RUN=1 {variables} eng/test/verify.sh");
    }
}
