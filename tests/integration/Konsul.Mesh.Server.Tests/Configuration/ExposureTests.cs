using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Server.Configuration;

namespace Konsul.Mesh.Server.Tests.Configuration;

public sealed class ExposureTests
{
    [Theory]
    [InlineData("", "127.0.0.1", "127.0.0.1")]
    [InlineData("--join-token a-join-token-for-these-tests", "127.0.0.1", "0.0.0.0")]
    [InlineData("--acl-enabled --acl-default-policy allow", "127.0.0.1", "127.0.0.1")]
    [InlineData("--acl-enabled --dev", "127.0.0.1", "127.0.0.1")]
    [InlineData("--acl-enabled", "0.0.0.0", "127.0.0.1")]
    [InlineData("--insecure-no-acl", "0.0.0.0", "127.0.0.1")]
    public void From_NoAddresses_ServesOtherHostsOnlyIfProtectedOrAsked(string options, string apiHost, string raftHost)
    {
        var settings = Read(options);

        Assert.Equal([apiHost, apiHost, apiHost], [settings.Http.Host, settings.Grpc.Host, $"{settings.Dns!.Listen.Address}"]);
        Assert.Equal(raftHost, settings.Raft.Host);
    }

    [Theory]
    [InlineData("--http-addr 0.0.0.0:8500")]
    [InlineData("--http-addr :8500")]
    [InlineData("--grpc-addr [::]:8503")]
    [InlineData("--https-addr 0.0.0.0:8501")]
    [InlineData("--dns-addr 0.0.0.0:8600")]
    [InlineData("--etcd-addr 0.0.0.0:2379")]
    [InlineData("--http-also 192.0.2.1:8500")]
    [InlineData("--http-addr 0.0.0.0:8500 --dev")]
    [InlineData("--http-addr 0.0.0.0:8500 --acl-enabled --acl-default-policy allow")]
    public void From_AnApiOnAnotherAddressWithoutAclsThatDeny_IsRefusedUnlessInsecure(string options)
    {
        var refusal = Assert.Throws<StartupException>(() => Read(options));

        Assert.Equal(ExitCode.Usage, refusal.ExitCode);
        Assert.StartsWith(options.Split(' ')[0], refusal.Message, StringComparison.Ordinal);
        Assert.Contains("konsulctl init cluster", refusal.Message, StringComparison.Ordinal);
        Assert.True(Read($"{options} --insecure-no-acl").IsInsecure);
    }

    [Theory]
    [InlineData("--metrics-addr 0.0.0.0:8080")]
    [InlineData("--http-also unix:///run/konsul.sock --http-addr 127.0.0.2:8500 --grpc-addr [::1]:8503")]
    [InlineData("--dns-enabled false --dns-addr 0.0.0.0:8600")]
    public void From_NoApiOnAnotherAddress_NeedsNoAcls(string options) => Assert.Empty(Exposure.RemoteApis(Read(options)));

    [Fact]
    public void From_AclsAndPeersWithoutAJoinToken_IsRefused()
    {
        var refusal = Assert.Throws<StartupException>(() => Read("--acl-enabled --retry-join 127.0.0.1:7001"));

        Assert.Contains("requires --join-token", refusal.Message, StringComparison.Ordinal);
    }

    private static ServerSettings Read(string options)
    {
        var arguments = $"--data-dir d {options}".Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return ServerSettings.From(ServerOptions.Schema.Parse(new ProcessEnvironment(
            arguments, new Dictionary<string, string>(), Stream.Null, Stream.Null)).Values!);
    }
}
