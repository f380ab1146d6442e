using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Sidecar.Options;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Tests.Options;

public sealed class LimitOptionsTests
{
    [Fact]
    public void Flags_SetTheLimits() => AssertLimits(Read(["--max-canceled-requests", "7", "--retry-buffer-bytes", "9"], []));

    [Fact]
    public void Variables_SetTheLimits() =>
        AssertLimits(Read([], new() { ["KONSUL_MAX_CANCELED_REQUESTS"] = "7", ["KONSUL_RETRY_BUFFER_BYTES"] = "9" }));

    [Fact]
    public void YamlKeys_SetTheLimits()
    {
        using var folder = new TemporaryFolder();
        File.WriteAllText(folder.File("proxy.yaml"), "max_canceled_requests: 7\nretry_buffer_bytes: 9\n");

        AssertLimits(Read(["--config", folder.File("proxy.yaml")], []));
    }

    [Theory]
    [InlineData("--max-held-body", "--retry-buffer-bytes")]
    [InlineData("--max-given-up", "--max-canceled-requests")]
    public void FormerFlag_IsRefusedWithItsReplacement(string former, string replacement)
    {
        var refusal = Assert.Throws<StartupException>(() => Read([former, "5"], []));

        Assert.Contains($"did you mean {replacement}?", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void FormerVariable_DrawsAWarningWithItsReplacement()
    {
        var variables = new Dictionary<string, string> { ["KONSUL_MAX_HELD_BODY"] = "5" };
        var environment = new ProcessEnvironment(["sidecar", "--sidecar-for", "web"], variables, Stream.Null, Stream.Null);

        var warning = Assert.Single(ProxySchema.Create().Parse(environment).Values!.Warnings);

        Assert.EndsWith("did you mean KONSUL_RETRY_BUFFER_BYTES?", warning, StringComparison.Ordinal);
    }

    private static void AssertLimits(ProxyEngineOptions options) =>
        Assert.Equal((7, 9), (options.MaxCanceledRequests, options.RetryBufferBytes));

    private static ProxyEngineOptions Read(string[] arguments, Dictionary<string, string> variables)
    {
        var environment = new ProcessEnvironment(["sidecar", "--sidecar-for", "web", .. arguments], variables, Stream.Null, Stream.Null);
        return SidecarOptions.From(ProxySchema.Create().Parse(environment).Values!).Engine;
    }
}
