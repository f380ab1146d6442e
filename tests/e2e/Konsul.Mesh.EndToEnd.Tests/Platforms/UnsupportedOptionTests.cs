using Konsul.Mesh.TestKit.Processes;
using static Konsul.Mesh.EndToEnd.Tests.Platforms.EmulatedMesh;

namespace Konsul.Mesh.EndToEnd.Tests.Platforms;

/// <summary>What a system cannot do ends the program at start, with the option's name.</summary>
public sealed class UnsupportedOptionTests
{
    private const string Tls12 = "--mesh-tls-min-version TLSv1_2";
    private const string Sidecar = "sidecar --server 127.0.0.1:1 --service web --service-port 1";

    [Theory]
    [InlineData(OnWindows, "--data-dir unused", "--dev is required on Windows")]
    [InlineData(OnMacOS, "--data-dir unused", "--dev is required on macOS")]
    [InlineData(OnWindows, "--dev --retry-join 127.0.0.1:1", "--retry-join is not supported on Windows")]
    [InlineData(OnMacOS, "--dev --log etcd --etcd-endpoints 127.0.0.1:1", "--log etcd is not supported on macOS")]
    [InlineData(OnMacOS, "--dev --tls-min-version TLSv1_3", "--tls-min-version TLSv1_3 is not supported on macOS")]
    [InlineData(OnWindows, "--dev --http-also unix:///unused/api.sock", "--http-also with a Unix socket is not supported on Windows")]
    [InlineData(OnWindows, "--dev --http-socket-mode 660", "--http-socket-mode is not supported on Windows")]
    [InlineData(OnLinux, $"--data-dir unused {Tls12}", $"{Tls12} requires --dev")]
    [InlineData(OnLinux, $"--dev {Tls12} --retry-join 127.0.0.1:1", $"{Tls12} cannot be used with --retry-join")]
    [InlineData(OnLinux, $"--dev {Tls12} --retry-join-wan 127.0.0.1:1", $"{Tls12} cannot be used with --retry-join-wan")]
    [InlineData(OnLinux, $"--dev {Tls12} --join-token 0123456789abcdef0123", $"{Tls12} cannot be used with --join-token")]
    [InlineData(OnLinux, $"--dev {Tls12} --raft-bootstrap=false", $"{Tls12} cannot be used with --raft-bootstrap=false")]
    [InlineData("plan9", "--dev", "KONSUL_EMULATE_PLATFORM must be windows or macos")]
    public Task Server_Refuses(string system, string arguments, string message) =>
        AssertRefusedAsync(system, Programs.Server, arguments, message);

    [Theory]
    [InlineData(OnMacOS, $"{Sidecar} --hot-restart unused.sock", "--hot-restart is not supported on macOS")]
    [InlineData(OnMacOS, $"{Sidecar} --event-loops 2", "--event-loops is not supported on macOS")]
    [InlineData(OnWindows, $"{Sidecar} --pin-event-loops", "--pin-event-loops is not supported on Windows")]
    [InlineData(OnWindows, $"{Sidecar} --secrets-dir unused", "--secrets-dir is not supported on Windows")]
    [InlineData(OnWindows, $"{Sidecar} --spiffe-socket unused.sock", "--spiffe-socket is not supported on Windows")]
    [InlineData(OnWindows, "xds --server 127.0.0.1:1 --service web --dir unused", "--dir is not supported on Windows")]
    [InlineData(OnMacOS, "agent --server 127.0.0.1:1", "the node agent is not supported on macOS")]
    public Task Proxy_Refuses(string system, string arguments, string message) =>
        AssertRefusedAsync(system, Programs.Proxy, arguments, message);

    /// <summary>Without --proxy-uid the command could change no rule even if it ran.</summary>
    [Fact]
    public Task Ctl_RefusesToRedirectTraffic() =>
        AssertRefusedAsync(OnMacOS, Programs.Ctl, "connect redirect-traffic", "redirect-traffic is not supported on macOS");

    private static async Task AssertRefusedAsync(string system, string program, string arguments, string message)
    {
        await using var process = Start(system, program, arguments.Split(' '));

        var code = await process.WaitForExitAsync();

        Assert.Contains(message, process.Output, StringComparison.Ordinal);
        Assert.Equal(64, code);
    }
}
