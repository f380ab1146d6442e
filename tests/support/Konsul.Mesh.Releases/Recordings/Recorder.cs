using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Releases.Recordings;

/// <summary>Runs the programs of a release and saves what they store as <see cref="Recording"/>s.</summary>
/// <param name="destination">The folder for the archives.</param>
internal sealed class Recorder(PreviousRelease release, string destination)
{
    private delegate Task<RecordingManifest> Scenario(ClusterProcesses cluster, AdminClient api, TemporaryFolder output);

    public async Task RecordAsync()
    {
        await RecordAsync("raft", LogEngine.Raft, WriteDataDirectoryAsync, savesBackups: release.IsAtLeast(PreviousRelease.Third));
        await RecordAsync("archive", LogEngine.Raft, WriteArchiveAsync);
        await RecordAsync("etcd", LogEngine.Etcd, WriteEtcdLogAsync);
        await RecordAsync("sidecar", LogEngine.Raft, WriteSidecarCacheAsync);
        if (release.IsAtLeast(PreviousRelease.Second))
            await RecordAsync("agent", LogEngine.Raft, WriteAgentDirectoryAsync);
        if (release.IsAtLeast(PreviousRelease.Third))
            await RecordAsync("transparent", LogEngine.Raft, WriteTransparentCacheAsync);
        if (release.IsAtLeast(PreviousRelease.Fourth))
            await RecordAsync("issuer", LogEngine.Raft, WriteIssuerAndLargeValueAsync, moreOptions: SampleLargeValue.ServerOptions);
        if (release.IsAtLeast(PreviousRelease.Fifth))
        {
            await RecordAsync("journal", LogEngine.Raft, WriteAgentJournalAsync);
            await RecordAsync("gateway", LogEngine.Raft, WriteGatewayCacheAsync);
            await RecordAsync("lease", LogEngine.Raft, WriteLeaseAsync);
            await RecordAsync("login", LogEngine.Raft, WriteSavedLoginsAsync);
        }
    }

    /// <summary>Kills the server, and returns what the sidecar must show after a restart from its cache.</summary>
    private static async Task<HashSet<string>> DumpWithoutServerAsync(ClusterProcesses cluster, SidecarProcess sidecar)
    {
        await cluster.KillAsync(0);
        var dump = await SampleSidecar.DumpForRestartAsync(sidecar.Admin);

        // The server's address is an option, not stored data.
        dump.RemoveWhere(line => line.StartsWith("/config_dump .discovery.server = ", StringComparison.Ordinal));
        return dump;
    }

    private static async Task KillAndSaveDataAsync(ClusterProcesses cluster, TemporaryFolder output)
    {
        var data = cluster.DataDirectory(0);
        await cluster.KillAsync(0);
        Directory.Move(data, output.File("data"));
        File.Copy($"{data}.kek", output.File("data.kek"));
        if (File.Exists($"{data}.kek.keyring"))
            File.Copy($"{data}.kek.keyring", output.File("data.kek.keyring"));
    }

    private async Task RecordAsync(string name, LogEngine engine, Scenario write, bool savesBackups = false, string[]? moreOptions = null)
    {
        using var output = new TemporaryFolder();
        string[] options = savesBackups ? ["--backup-dir", output.File("backups")] : [];
        await using var cluster = await release.StartServersAsync(1, engine, [.. options, .. moreOptions ?? []]);
        using var api = new AdminClient(cluster, 0);
        Recording.Save(destination, name, output.Path, await write(cluster, api, output));
    }

    private async Task<RecordingManifest> WriteDataDirectoryAsync(ClusterProcesses cluster, AdminClient api, TemporaryFolder output)
    {
        var (state, data) = (new SampleState(release.Commit), cluster.DataDirectory(0));
        await state.WriteAsync(api, "snapshot");
        await state.ImportFromPeerIfSupportedAsync(cluster, "snapshot");
        await SampleCa.RotateToRsaIfSupportedAsync(api, release);
        await LogSnapshot.ForceAsync(api, data);
        if (!release.IsFirst)
            await api.PutAsync("/v1/connect/ca/kek/rotate");
        await state.WriteAsync(api, "tail");
        await state.ImportFromPeerIfSupportedAsync(cluster, "tail");
        await SampleCa.RotateToIntermediateIfSupportedAsync(api, release);
        var dump = await state.DumpAsync(api);
        await KillAndSaveDataAsync(cluster, output);
        return new(dump) { State = state };
    }

    /// <summary>Apart from the sample state, because an issuer forbids other rotations and a large value needs an option.</summary>
    private static async Task<RecordingManifest> WriteIssuerAndLargeValueAsync(
        ClusterProcesses cluster, AdminClient api, TemporaryFolder output)
    {
        await using var vault = await VaultProcess.StartAsync();
        await SampleIssuer.FollowAsync(api, vault);
        await SampleLargeValue.WriteAsync(api);
        var dump = await SampleIssuer.DumpAsync(api);
        await KillAndSaveDataAsync(cluster, output);
        return new(dump);
    }

    private async Task<RecordingManifest> WriteArchiveAsync(ClusterProcesses cluster, AdminClient api, TemporaryFolder output)
    {
        var state = new SampleState(release.Commit);
        await state.WriteAsync(api, "archive");
        await state.ImportFromPeerIfSupportedAsync(cluster, "archive");
        await SampleCa.RotateToRsaIfSupportedAsync(api, release);
        await File.WriteAllBytesAsync(output.File("backup.snap"), await api.Http.GetByteArrayAsync("/v1/snapshot"));
        File.Copy($"{cluster.DataDirectory(0)}.kek", output.File("data.kek"));
        return new(await state.DumpForRestoreAsync(api)) { State = state };
    }

    private async Task<RecordingManifest> WriteEtcdLogAsync(ClusterProcesses cluster, AdminClient api, TemporaryFolder output)
    {
        var state = new SampleState(release.Commit);
        await state.WriteAsync(api, "log");
        await state.ImportFromPeerIfSupportedAsync(cluster, "log");
        var dump = await state.DumpAsync(api);
        await cluster.KillAsync(0);
        await EtcdKeys.ExportAsync(cluster.Etcd[0], output.File("keys.jsonl"));
        File.Copy(Path.Combine(cluster.DataDirectory(0), "..", "kek"), output.File("data.kek"));
        return new(dump) { State = state };
    }

    private async Task<RecordingManifest> WriteSidecarCacheAsync(ClusterProcesses cluster, AdminClient api, TemporaryFolder output)
    {
        const string Service = RecordedSidecar.Service;
        using var jwt = new TestJwt();
        using var scratch = new TemporaryFolder();
        var (cache, upstreamPort, calls) = (output.File("cache"), FreePorts.Next(), SampleSidecar.Calls(jwt));
        await SampleSidecar.SetProtocolAsync(api, "http");
        var moreLimits = release.IsAtLeast(PreviousRelease.Sixth) ? $", {SampleSidecar.NetworkLimit}" : "";
        await SampleSidecar.WritePoliciesAsync(api, jwt, Service, caller: Service, moreLimits);
        await api.PutAsync($"/v1/config?revision-name={RecordedSidecar.Revision}", $$"""
            {"Kind": "service-resolver", "Name": "{{Service}}", "ConnectTimeout": "2m"}
            """);
        await using var app = await FakeApp.SayingAsync(Service);
        var options = RecordedSidecar.Options(release.Commit, cache, app.Port, FreePorts.Next(), upstreamPort);
        await using var sidecar = await SidecarProcess.StartFromAsync(
            release.Folder, Service, scratch.Path, cluster.GrpcAddress(0), options);
        await sidecar.WaitUntilReadyAsync();
        await RecordedSidecar.AssertCallsAsync(upstreamPort, calls);
        await SampleSidecar.WaitUntilCachedAsync(api, Service, cache);
        var dump = await DumpWithoutServerAsync(cluster, sidecar);
        sidecar.Process.Send(Signal.Kill);
        return new(dump) { Calls = calls };
    }

    private async Task<RecordingManifest> WriteTransparentCacheAsync(ClusterProcesses cluster, AdminClient api, TemporaryFolder output)
    {
        const string Service = RecordedSidecar.Service;
        using var scratch = new TemporaryFolder();
        var (cache, upstreamPort, outboundPort) = (output.File("cache"), FreePorts.Next(), FreePorts.Next());
        await SampleTransparentProxy.WriteAsync(api, Service, capturePort: FreePorts.Next());
        await SamplePeering.ImportAsync(release, cluster, "east");
        await using var app = await FakeApp.SayingAsync(Service);
        var options = RecordedSidecar.Options(release.Commit, cache, app.Port, FreePorts.Next(), upstreamPort, outboundPort);
        await using var sidecar = await SidecarProcess.StartFromAsync(
            release.Folder, Service, scratch.Path, cluster.GrpcAddress(0), options);
        await sidecar.WaitUntilReadyAsync();
        await RecordedSidecar.AssertCallsAsync(upstreamPort, SampleTransparentProxy.Calls);
        await SampleSidecar.WaitUntilCachedAsync(api, Service, cache);
        var dump = await DumpWithoutServerAsync(cluster, sidecar);

        // The outbound port is an option too.
        dump.RemoveWhere(line => line.EndsWith($".port = {outboundPort}", StringComparison.Ordinal));

        // After the dump, because a call loads its service and a restart does not.
        await SampleTransparentProxy.AssertDirectoryRoutesAsync(outboundPort);
        sidecar.Process.Send(Signal.Kill);
        return new(dump) { Calls = SampleTransparentProxy.Calls };
    }

    private async Task<RecordingManifest> WriteAgentDirectoryAsync(ClusterProcesses cluster, AdminClient api, TemporaryFolder output) =>
        new(await SampleAgent.WriteAsync(release, cluster, output.File("cache")));

    private async Task<RecordingManifest> WriteAgentJournalAsync(ClusterProcesses cluster, AdminClient api, TemporaryFolder output) =>
        new(await SampleJournal.WriteAsync(release, cluster, output.File("cache")));

    private async Task<RecordingManifest> WriteGatewayCacheAsync(ClusterProcesses cluster, AdminClient api, TemporaryFolder output)
    {
        await RecordedGateway.WriteAsync(release, cluster, api, output);
        return new([]);
    }

    /// <summary>Apart from the sample state, because a lease needs a database.</summary>
    private static async Task<RecordingManifest> WriteLeaseAsync(ClusterProcesses cluster, AdminClient api, TemporaryFolder output)
    {
        await using var database = await MariaDbProcess.CreateAsync();
        await SampleMySql.ConnectAsync(api, database);
        await SampleMySql.IssueAsync(api);
        var dump = await SampleMySql.DumpAsync(api);
        await KillAndSaveDataAsync(cluster, output);
        return new(dump);
    }

    private static async Task<RecordingManifest> WriteSavedLoginsAsync(ClusterProcesses cluster, AdminClient api, TemporaryFolder output) =>
        new([]) { Logins = await RecordedLogin.WriteAsync(api, output.File(RecordedLogin.StateFolder)) };
}
