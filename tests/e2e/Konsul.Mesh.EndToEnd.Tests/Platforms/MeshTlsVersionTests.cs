using System.Net.Http.Json;
using System.Text.Json;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;
using static Konsul.Mesh.EndToEnd.Tests.Platforms.EmulatedMesh;

namespace Konsul.Mesh.EndToEnd.Tests.Platforms;

/// <summary>Only a development server can let proxies use TLS 1.2. The openssl program checks what a sidecar accepts.</summary>
public sealed class MeshTlsVersionTests : IAsyncDisposable
{
    private const string Served = "HTTP/1.1 200 OK";
    private const string Tls12 = "-tls1_2";
    private const string Tls13 = "-tls1_3";
    private const string Obstacle = "this mesh requires TLS 1.3, which .NET lacks on this version of macOS";
    private static readonly string[] AllowingTls12 = ["--dev", "--mesh-tls-min-version", "TLSv1_2"];

    private readonly EmulatedMesh _mesh = new();

    public MeshTlsVersionTests() => Assert.SkipUnless(OpenSslClient.IsInstalled, "openssl is not installed");

    public ValueTask DisposeAsync() => _mesh.DisposeAsync();

    [Theory]
    [InlineData(OnLinux)]
    [InlineData(OnWindows)]
    public async Task DevelopmentServer_OnASystemWithTls13_DoesNotAllowTls12(string system)
    {
        await _mesh.StartServerAsync(system, "--dev");
        var api = await StartReadyAsync(system, "api");

        Assert.Contains(Served, await GetAsync(api, Tls13), StringComparison.Ordinal);
        Assert.DoesNotContain("HTTP/1.1", await GetAsync(api, Tls12), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(OnMacOS, OnLinux)]
    [InlineData(OnWindows, OnMacOS)]
    public async Task Tls12Allowed_SidecarsOfDifferentSystems_CallEachOtherWithoutResumption(string caller, string destination)
    {
        await _mesh.StartServerAsync(OnLinux, AllowingTls12);
        var api = await StartReadyAsync(destination, "api");
        await StartReadyAsync(caller, "web");
        var session = Path.Combine(_mesh.Folder, "session.pem");

        await _mesh.WaitForCallAsync();
        await GetAsync(api, Tls12, "-sess_out", session);
        var second = await GetAsync(api, File.Exists(session) ? [Tls12, "-sess_in", session] : [Tls12]);
        var anonymous = await OpenSslClient.GetAsync(api.Ports["inbound"], Tls12);

        Assert.Contains("New, TLSv1.2", second, StringComparison.Ordinal);
        Assert.Contains(Served, second, StringComparison.Ordinal);
        Assert.DoesNotContain("HTTP/1.1", anonymous, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ProductionServer_SidecarWithoutTls13_StaysUnreadyAndServesNothing()
    {
        await _mesh.StartServerAsync(OnLinux);
        var api = await _mesh.StartSidecarAsync(OnMacOS, "api");

        await api.Process.WaitForLineAsync(Obstacle);
        await WaitForObstacleAsync(api);

        Assert.DoesNotContain("HTTP/1.1", await GetAsync(api, Tls12), StringComparison.Ordinal);
        Assert.DoesNotContain("HTTP/1.1", await GetAsync(api, Tls13), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Server_RestartedForProduction_WithdrawsTls12FromRunningSidecars()
    {
        var development = await _mesh.StartServerAsync(OnLinux, AllowingTls12);
        var api = await StartReadyAsync(OnLinux, "api");
        var web = await StartReadyAsync(OnMacOS, "web");
        await _mesh.WaitForCallAsync();

        await development.EndAsync(Signal.Terminate);
        await _mesh.StartServerAsync(OnLinux);

        await WaitForObstacleAsync(web);
        await Eventually.HoldsAsync("api refuses TLS 1.2", async () => !(await GetAsync(api, Tls12)).Contains("HTTP/1.1"));
        Assert.Contains(Served, await GetAsync(api, Tls13), StringComparison.Ordinal);
        await Assert.ThrowsAsync<HttpRequestException>(_mesh.CallAsync);
    }

    private Task<TimeSpan> WaitForObstacleAsync(EmulatedSidecar sidecar) => Eventually.HoldsAsync(
        "the readiness route names the obstacle",
        async () => (await _mesh.WaitForStatusAsync(sidecar.Process, sidecar.ReadyUrl, 503)).Contains(Obstacle));

    private async Task<EmulatedSidecar> StartReadyAsync(string system, string service)
    {
        var sidecar = await _mesh.StartSidecarAsync(system, service);
        await _mesh.WaitForStatusAsync(sidecar.Process, sidecar.ReadyUrl, 200);
        return sidecar;
    }

    /// <summary>Calls the sidecar's inbound port as web.</summary>
    private async Task<string> GetAsync(EmulatedSidecar sidecar, params string[] options)
    {
        var leaf = await _mesh.Http.GetFromJsonAsync<JsonElement>("/v1/agent/connect/ca/leaf/web");
        var identity = Path.Combine(_mesh.Folder, "web.pem");
        await File.WriteAllTextAsync(identity, $"{leaf.GetProperty("CertPEM")}{leaf.GetProperty("PrivateKeyPEM")}");
        return await OpenSslClient.GetAsync(sidecar.Ports["inbound"], ["-cert", identity, .. options]);
    }
}
