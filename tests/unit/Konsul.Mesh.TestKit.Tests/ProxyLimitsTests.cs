using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.TestKit.Tests;

public sealed class ProxyLimitsTests
{
    [Theory]
    [InlineData("injector", "sidecar")]
    [InlineData("injector", "xds")]
    [InlineData("agent", "agent")]
    [InlineData("meshGateway", "gateway")]
    [InlineData("ingressGateway", "gateway")]
    [InlineData("terminatingGateway", "gateway")]
    public void Chart_MemoryLimit_IsThatOfTheHelmChart(string section, string verb)
    {
        var values = File.ReadLines(Path.Combine(Programs.Root, "deploy/k8s/chart/values.yaml"));
        var ofSection = values.SkipWhile(line => line != $"{section}:").Skip(1).TakeWhile(line => line is "" or [' ', ..]);

        var mebibytes = ProxyLimits.Chart.MebibytesFor([verb]);
        var quantity = mebibytes % 1024 == 0 ? $"{mebibytes / 1024}Gi" : $"{mebibytes}Mi";

        Assert.Contains($"    limits: {{memory: {quantity}}}", ofSection);
    }

    [Fact]
    public void SidecarEventLoops_AreThoseOfAnInjectedPod()
    {
        var injected = Path.Combine(Programs.Root, "tests/unit/Konsul.Mesh.Kubernetes.Tests/Webhooks/Golden/web.response.json");
        var variable = $"\"KONSUL_EVENT_LOOPS\",\\s*\"value\": \"{ProxyLimits.SidecarEventLoops}\"";

        Assert.Matches(variable, File.ReadAllText(injected));
    }

    [Theory]
    [InlineData(null, "sidecar", 1024)]
    [InlineData("chart", "agent", 128)]
    [InlineData("chart", "--version", null)]
    [InlineData("none", "gateway", null)]
    [InlineData("512", "gateway", 512)]
    public void Parse_Setting_GivesTheLimitOfACommand(string? setting, string arguments, int? mebibytes) =>
        Assert.Equal(mebibytes, ProxyLimits.Parse(setting).MebibytesFor(arguments.Split(' ')));

    [Theory]
    [InlineData("0")]
    [InlineData("64Mi")]
    public void Parse_InvalidSetting_NamesTheVariable(string setting)
    {
        var error = Assert.Throws<FormatException>(() => ProxyLimits.Parse(setting));

        Assert.StartsWith(ProxyLimits.Variable, error.Message, StringComparison.Ordinal);
    }
}
