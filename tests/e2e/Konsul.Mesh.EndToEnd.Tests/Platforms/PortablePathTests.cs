using System.Net.Http.Json;
using System.Text.Json;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;
using static Konsul.Mesh.EndToEnd.Tests.Platforms.EmulatedMesh;

namespace Konsul.Mesh.EndToEnd.Tests.Platforms;

/// <summary>Runs the real programs on Linux with the code paths for Windows and macOS.</summary>
public sealed class PortablePathTests : IAsyncDisposable
{
    private readonly EmulatedMesh _mesh = new();

    public ValueTask DisposeAsync() => _mesh.DisposeAsync();

    [Theory]
    [InlineData(OnMacOS)]
    [InlineData(OnWindows)]
    public async Task SmokeScript_OfTheGitHubWorkflow_Passes(string system)
    {
        var python = Programs.Find("python3");
        Assert.SkipWhen(python is null, "python3 is not installed");

        await using var smoke = Start(system, python!, Path.Combine(Programs.Root, "eng/platforms/smoke.py"), Programs.Folder);

        Assert.True(await smoke.WaitForExitAsync(TimeSpan.FromMinutes(5)) == 0, smoke.Output);
        Assert.Contains($"passed for {system}", smoke.Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(OnWindows, OnLinux)]
    [InlineData(OnLinux, OnMacOS)]
    public async Task DataDirectory_OfAKilledServer_OpensOnAnotherSystem(string writer, string reader)
    {
        var first = await _mesh.StartServerAsync(writer, "--dev");
        (await _mesh.Http.PutAsync("/v1/kv/color", new StringContent("blue"))).EnsureSuccessStatusCode();
        await first.EndAsync(Signal.Kill);

        await _mesh.StartServerAsync(reader, "--dev");

        Assert.Equal("blue", await _mesh.Http.GetStringAsync("/v1/kv/color?raw"));
    }

    [Theory]
    [InlineData(OnLinux, true)]
    [InlineData(OnMacOS, false)]
    [InlineData(OnWindows, false)]
    public async Task Sidecar_WithoutAServer_StartsFromItsCacheOnItsSystemsSockets(string system, bool hasEventLoops)
    {
        var server = await _mesh.StartServerAsync(system, "--dev");
        await _mesh.StartSidecarAsync(system, "api");
        var first = await _mesh.StartSidecarAsync(system, "web");
        await _mesh.WaitForCallAsync();
        await Eventually.HoldsAsync("web has cached an endpoint of api", async () =>
        {
            // Only an endpoint has an address there.
            var cache = await File.ReadAllTextAsync(Path.Combine(_mesh.Folder, "web-cache", "resources.bin"));
            return cache.Contains("127.0.0.1", StringComparison.Ordinal);
        });
        await server.EndAsync(Signal.Kill);
        await first.Process.EndAsync(Signal.Kill);

        var web = await _mesh.StartSidecarAsync(system, "web");

        await _mesh.WaitForCallAsync();
        Assert.Equal(hasEventLoops, ThreadsOf(web.Process).Contains("loop 0"));
    }

    /// <summary>The handler of that signal never returns on Windows, which must not keep the process alive.</summary>
    [Fact]
    public async Task Sidecar_WhenWindowsShutsDown_DeregistersAndExits()
    {
        await _mesh.StartServerAsync(OnWindows, "--dev");
        var api = await _mesh.StartSidecarAsync(OnWindows, "api");
        await _mesh.WaitForStatusAsync(api.Process, api.ReadyUrl, 200);

        api.Process.Send(Signal.Terminate);

        Assert.Equal(0, await api.Process.WaitForExitAsync());
        Assert.Equal("[]", (await _mesh.Http.GetStringAsync("/v1/catalog/service/api")).Trim());
    }

    /// <summary>These systems cannot announce a renewal on an open connection, so callers must move to a new one in time.</summary>
    [Theory]
    [InlineData(OnMacOS)]
    [InlineData(OnWindows)]
    public async Task Calls_PastTheExpiryOfTheFirstCertificates_NeverFail(string system)
    {
        await _mesh.StartServerAsync(system, "--dev", "--leaf-ttl", "15s");
        await _mesh.StartSidecarAsync(system, "api");
        await _mesh.StartSidecarAsync(system, "web");
        await _mesh.WaitForCallAsync();
        var later = await _mesh.Http.GetFromJsonAsync<JsonElement>("/v1/agent/connect/ca/leaf/other");
        var expiry = later.GetProperty("ValidBefore").GetDateTimeOffset();

        while (DateTimeOffset.UtcNow < expiry.AddSeconds(2))
        {
            Assert.Equal("api", await _mesh.CallAsync());
        }
    }

    [Theory]
    [InlineData(OnMacOS)]
    [InlineData(OnWindows)]
    public async Task Lock_Interrupted_StopsTheChildrenOfItsCommand(string system)
    {
        await _mesh.StartServerAsync(system, "--dev");
        var ctl = _mesh.StartCtl(system, "lock", "job", "--", "/bin/sh", "-c", "sleep 600 & echo child $!; wait");
        await ctl.WaitForLineAsync("child ");
        var child = ctl.Lines.Single(line => line.StartsWith("child ", StringComparison.Ordinal)).Split(' ')[1];

        ctl.Send(Signal.Terminate);
        await ctl.WaitForExitAsync();

        // A zombie has no command line.
        var commandLine = $"/proc/{child}/cmdline";
        Assert.True(!File.Exists(commandLine) || await File.ReadAllTextAsync(commandLine) == "", ctl.Output);
    }

    [Fact]
    public async Task AccessLogFile_TruncatedByAnother_GoesOnAtItsNewEnd()
    {
        var log = Path.Combine(_mesh.Folder, "access.log");
        await _mesh.StartServerAsync(OnWindows, "--dev");
        var defaults = new { Kind = "proxy-defaults", Name = "global", AccessLogs = new { Enabled = true, Type = "file", Path = log } };
        (await _mesh.Http.PutAsJsonAsync("/v1/config", defaults)).EnsureSuccessStatusCode();
        await _mesh.StartSidecarAsync(OnWindows, "api");
        await _mesh.StartSidecarAsync(OnWindows, "web");
        await _mesh.WaitForCallAsync();
        await Eventually.TrueAsync(() => File.ReadAllLines(log).Length >= 2, () => File.ReadAllText(log));

        await File.WriteAllTextAsync(log, "rotated\n");
        await _mesh.CallAsync();

        await Eventually.TrueAsync(
            () => File.ReadAllText(log).StartsWith("rotated\n{", StringComparison.Ordinal), () => File.ReadAllText(log));
    }

    [Theory]
    [InlineData(OnMacOS, """ "TLSMinVersion": "TLSv1_3" """, "TLSMinVersion TLSv1_3 is not supported on macOS")]
    [InlineData(OnWindows, """ "CipherSuites": ["TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"] """, "CipherSuites is not supported on Windows")]
    public async Task IngressListener_WithATlsSettingThatTheSystemLacks_IsRejected(string system, string setting, string reason)
    {
        await _mesh.StartServerAsync(system, "--dev");
        var entry = $$"""
            {
              "Kind": "ingress-gateway", "Name": "edge", "TLS": { "Enabled": true, {{setting}} },
              "Listeners": [{ "Port": {{FreePorts.Next()}}, "Protocol": "tcp", "Services": [{ "Name": "api" }] }]
            }
            """;
        (await _mesh.Http.PutAsync("/v1/config", new StringContent(entry))).EnsureSuccessStatusCode();

        var gateway = _mesh.StartIngress(system, "edge");

        await gateway.WaitForLineAsync(reason);
    }

    private static List<string> ThreadsOf(ProgramProcess process) =>
        [.. Directory.GetDirectories($"/proc/{process.Id}/task").Select(task => File.ReadAllText($"{task}/comm").Trim())];

}
