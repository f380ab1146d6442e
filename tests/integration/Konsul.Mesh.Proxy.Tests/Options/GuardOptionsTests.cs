using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Proxy.Sidecar.Options;

namespace Konsul.Mesh.Proxy.Tests.Options;

public sealed class GuardOptionsTests
{
    [Theory]
    [InlineData("--guard 1m", null)]
    [InlineData("--guard 1m --guard-unjudged release", null)]
    [InlineData("--guard 1m --guard-unjudged hold", "hold")]
    [InlineData("--guard 0 --guard-unjudged hold", null)]
    public void Unjudged_IsRegisteredOnlyToHoldAGuardedVersion(string flags, string? expected) =>
        Assert.Equal(expected, Read(flags).Meta.GetValueOrDefault("konsul-guard-unjudged"));

    [Theory]
    [InlineData("--guard-unjudged hold", "requires --guard")]
    [InlineData("--guard 1m --guard-unjudged keep", "must be one of release, hold")]
    public void Unjudged_ThatCannotTakeEffect_IsRefused(string flags, string message) =>
        Assert.Contains(message, Assert.Throws<StartupException>(() => Read(flags)).Message, StringComparison.Ordinal);

    private static ServiceOptions Read(string flags)
    {
        string[] arguments = ["sidecar", "--service", "api", "--service-port", "80", "--service-version", "2", .. flags.Split(' ')];
        var environment = new ProcessEnvironment(arguments, new Dictionary<string, string>(), Stream.Null, Stream.Null);
        return SidecarOptions.From(ProxySchema.Create().Parse(environment).Values!).Service!;
    }
}
