using System.Runtime.Versioning;
using System.Text;
using System.Text.Json.Nodes;
using k8s.Models;
using Konsul.Mesh.Cni;
using Konsul.Mesh.Kubernetes.Cni;
using Konsul.Mesh.TestKit;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Kubernetes.Tests.Cni;

/// <summary>The plugin against the daemon's listener, over a real socket and the real /proc.</summary>
[SupportedOSPlatform("linux")]
public sealed class PluginTests : IDisposable
{
    private const string Result = """{"cniVersion":"1.0.0","ips":[{"address":"10.0.0.2/24"}],"later":{"field":1.50}}""";

    private readonly FakeNode _node = new();
    private readonly TemporaryFolder _folder = new();
    private readonly CancellationTokenSource _stop = new();
    private PluginListener? _listener;
    private string? _problem;

    public PluginTests() => Assert.SkipUnless(OperatingSystem.IsLinux(), "CNI needs Linux");

    private string Socket => _folder.File("daemon.sock");

    public void Dispose()
    {
        _stop.Cancel();
        _listener?.Dispose();
        _stop.Dispose();
        _node.Dispose();
        _folder.Dispose();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Add_MeshedPod_IsCaptured_AndTheResultIsPassedOn(bool runtimeGivesUid)
    {
        var pod = _node.Add(FakeNode.Pod("web"));
        StartDaemon();

        Assert.Equal((0, Result), await RunAsync("ADD", "web", runtimeGivesUid ? pod.Uid() : ""));
        Assert.Equal(["web"], _node.Captured);
    }

    [Theory]
    [InlineData("plain", false)]
    [InlineData("static", false)]
    [InlineData("web", true)]
    public async Task Add_UnmeshedOrUnknownPod_Passes(string name, bool replacesAnother)
    {
        _node.Add(FakeNode.Pod("plain", request: null));
        _node.Add(FakeNode.Pod("web"));
        StartDaemon();

        Assert.Equal((0, Result), await RunAsync("ADD", name, replacesAnother ? Guid.NewGuid().ToString() : ""));
        Assert.Empty(_node.Captured);
    }

    [Fact]
    public async Task Add_DaemonAbsentKilledOrStalled_Passes()
    {
        Assert.Equal((0, Result), await RunAsync("ADD", "web"));

        await File.WriteAllTextAsync(Socket, "", TestContext.Current.CancellationToken);
        Assert.Equal((0, Result), await RunAsync("ADD", "web"));

        _listener = new PluginListener(Socket, TimeProvider.System, NullLogger.Instance);
        Assert.Equal((0, Result), await RunAsync("ADD", "web", timeout: TimeSpan.FromMilliseconds(50)));
    }

    [Fact]
    public async Task Add_RulesRefused_FailsThePodWithTheCause()
    {
        _node.Add(FakeNode.Pod("web"));
        _node.Refusal = "no NAT\nin this kernel";
        StartDaemon();

        var (code, output) = await RunAsync("ADD", "web");

        var error = JsonNode.Parse(output)!;
        Assert.Equal((1, 11, "1.0.0"), (code, (int)error["code"]!, (string?)error["cniVersion"]));
        Assert.EndsWith("no NAT in this kernel", (string?)error["msg"], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("DEL")]
    [InlineData("CHECK")]
    [InlineData("STATUS")]
    [InlineData("GC")]
    public async Task OtherCommands_SucceedWithoutTheDaemon(string command) => Assert.Equal((0, ""), await RunAsync(command, "web"));

    [Fact]
    public async Task Version_IncludesTheOneThatWasAskedFor()
    {
        var (code, output) = await RunAsync("VERSION", "", config: """{"cniVersion": "1.7.0"}""");

        var versions = JsonNode.Parse(output)!["supportedVersions"]!.AsArray().Select(version => (string)version!).ToHashSet();
        Assert.Equal(0, code);
        Assert.Superset(new HashSet<string> { "0.3.1", "1.0.0", "1.7.0" }, versions);
    }

    [Fact]
    public async Task Probes_TellReadinessFromLiveness_OnASocketForRootAlone()
    {
        _problem = "not installed";
        StartDaemon();

        Assert.Equal("not installed", await Task.Run(() => DaemonClient.Ask(Socket, DaemonClient.Ready, Eventually.DefaultTimeout)));
        Assert.Equal(DaemonClient.Ok, await Task.Run(() => DaemonClient.Ask(Socket, DaemonClient.Live, Eventually.DefaultTimeout)));
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(Socket));
    }

    private void StartDaemon()
    {
        var time = TimeProvider.System;
        var requests = new PluginRequests(_node.Pods, new NodeProcesses("/proc"), _node, () => _problem, time, NullLogger.Instance);
        _listener = new PluginListener(Socket, new ManualTimeProvider(), NullLogger.Instance);
        _ = _listener.RunAsync(requests.AnswerAsync, _stop.Token);
    }

    private async Task<(int Code, string Output)> RunAsync(
        string command, string pod, string uid = "", string? config = null, TimeSpan? timeout = null)
    {
        await File.WriteAllTextAsync(_folder.File("netns"), pod);
        var variables = new Dictionary<string, string>
        {
            ["CNI_COMMAND"] = command,
            ["CNI_NETNS"] = _folder.File("netns"),
            ["CNI_ARGS"] = $"IgnoreUnknown=1;K8S_POD_NAMESPACE=shop;K8S_POD_NAME={pod};K8S_POD_UID={uid}",
        };
        config ??= $$"""{"cniVersion": "1.0.0", "type": "konsul-cni", "socket": "{{Socket}}", "prevResult": {{Result}} }""";
        using var input = new MemoryStream(Encoding.UTF8.GetBytes(config));
        using var output = new MemoryStream();
        var plugin = new Plugin(variables.GetValueOrDefault, timeout ?? Eventually.DefaultTimeout);
        var code = await Task.Run(() => plugin.Run(input, output));
        return (code, Encoding.UTF8.GetString(output.ToArray()));
    }
}
