using System.Net;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Releases.Recordings;

/// <summary>Runs the programs of the newest release and saves what they store as <see cref="Recording"/>s.</summary>
internal static class Recorder
{
    private delegate Task<RecordingManifest> Scenario(TemporaryFolder output);

    private delegate Task<RecordingManifest> ServerScenario(ClusterProcesses cluster, AdminClient api, TemporaryFolder output);

    /// <summary>The names of the archives.</summary>
    public static IEnumerable<string> Names => Scenarios.Keys;

    private static Dictionary<string, Scenario> Scenarios => new()
    {
        ["raft"] = output => OnServer(WriteDataDirectoryAsync, LogEngine.Raft, "--backup-dir", output.File("backups"))(output),
        ["archive"] = OnServer(WriteArchiveAsync),
        ["etcd"] = OnServer(WriteEtcdLogAsync, LogEngine.Etcd),
        ["etcd-snapshot"] = OnServer(WriteEtcdSnapshotAsync, LogEngine.Etcd),
        ["issuer"] = OnServer(WriteIssuerAndLargeValueAsync, LogEngine.Raft, SampleLargeValue.ServerOptions),
        ["lease"] = OnServer(WriteMySqlLeaseAsync),
        ["postgres"] = OnServer(WritePostgresLeaseAsync),
        ["federation"] = RecordedFederation.WriteAsync,
        ["peering"] = RecordedPeering.WriteAsync,
        ["catch-up"] = RecordedCatchUp.WriteAsync,
        ["sidecar"] = OnServer(WriteSidecarCacheAsync),
        ["transparent"] = OnServer(WriteTransparentCacheAsync),
        ["held"] = OnServer(WriteHeldEndpointsAsync),
        ["gateway"] = OnServer(WriteGatewayCacheAsync),
        ["policies"] = OnServer(WriteGatewayPoliciesAsync),
        ["agent"] = OnServer(WriteAgentDirectoryAsync),
        ["journal"] = OnServer(WriteAgentJournalAsync),
        ["conflicts"] = OnServer(WriteAgentConflictsAsync),
        ["login"] = OnServer(WriteSavedLoginsAsync),
    };

    /// <param name="destination">The folder for the archive.</param>
    public static async Task RecordAsync(string name, string destination)
    {
        using var output = new TemporaryFolder();
        var manifest = await Scenarios[name](output);
        Recording.Save(destination, name, output.Path, manifest);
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

    /// <summary>Gives a scenario a new server of the release.</summary>
    private static Scenario OnServer(ServerScenario write, LogEngine engine = LogEngine.Raft, params string[] options) => async output =>
    {
        await using var cluster = await PreviousRelease.StartServersAsync(1, engine, options);
        cluster.ProgramFolder = PreviousRelease.Folder;
        using var api = new AdminClient(cluster, 0);
        return await write(cluster, api, output);
    };

    private static async Task<RecordingManifest> WriteDataDirectoryAsync(ClusterProcesses cluster, AdminClient api, TemporaryFolder output)
    {
        var (state, data) = (new SampleState(), cluster.DataDirectory(0));
        await state.WriteAsync(api, "snapshot");
        await state.ImportFromPeerAsync(cluster, "snapshot");
        await SampleCa.RotateToRsaAsync(api);
        await LogSnapshot.ForceAsync(api, data);
        await api.PutAsync("/v1/connect/ca/kek/rotate");
        await state.WriteAsync(api, "tail");
        await state.ImportFromPeerAsync(cluster, "tail");
        await SampleCa.RotateToIntermediateAsync(api);
        var dump = await state.DumpAsync(api);
        await ServerFiles.KillAndSaveAsync(cluster, output.Path);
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
        await ServerFiles.KillAndSaveAsync(cluster, output.Path);
        return new(dump);
    }

    private static async Task<RecordingManifest> WriteArchiveAsync(ClusterProcesses cluster, AdminClient api, TemporaryFolder output)
    {
        var state = new SampleState();
        await state.WriteAsync(api, "archive");
        await state.ImportFromPeerAsync(cluster, "archive");
        await SampleCa.RotateToRsaAsync(api);
        await File.WriteAllBytesAsync(output.File("backup.snap"), await api.Http.GetByteArrayAsync("/v1/snapshot"));
        File.Copy($"{cluster.DataDirectory(0)}.kek", output.File("data.kek"));
        return new(await state.DumpForRestoreAsync(api)) { State = state };
    }

    private static async Task<RecordingManifest> WriteEtcdLogAsync(ClusterProcesses cluster, AdminClient api, TemporaryFolder output)
    {
        var state = new SampleState();
        await state.WriteAsync(api, "log");
        await state.ImportFromPeerAsync(cluster, "log");
        var dump = await state.DumpAsync(api);
        await cluster.KillAsync(0);
        await EtcdKeys.ExportAsync(cluster.Etcd[0], output.File("keys.jsonl"));
        File.Copy(Path.Combine(cluster.DataDirectory(0), "..", "kek"), output.File("data.kek"));
        return new(dump) { State = state };
    }

    private static async Task<RecordingManifest> WriteEtcdSnapshotAsync(ClusterProcesses cluster, AdminClient api, TemporaryFolder output)
    {
        var state = new SampleState();
        var data = cluster.DataDirectory(0);
        await state.WriteAsync(api, "snapshot");
        await LogSnapshot.ForceAsync(api, data);
        await EtcdKeys.WaitForSnapshotAsync(cluster.Etcd[0]);
        await state.WriteAsync(api, "tail");
        var dump = await state.DumpAsync(api);
        await cluster.KillAsync(0);

        await EtcdKeys.ExportAsync(cluster.Etcd[0], output.File("keys.jsonl"));
        EtcdKeys.CompactLog(output.File("keys.jsonl"));
        File.Copy(Path.Combine(data, "..", "kek"), output.File("data.kek"));
        Directory.Move(data, output.File("data"));
        return new(dump) { State = state };
    }

    private static async Task<RecordingManifest> WriteSidecarCacheAsync(ClusterProcesses cluster, AdminClient api, TemporaryFolder output)
    {
        const string Service = RecordedSidecar.Service;
        using var jwt = new TestJwt();
        using var scratch = new TemporaryFolder();
        var (cache, upstreamPort, calls) = (output.File("cache"), FreePorts.Next(), SampleSidecar.Calls(jwt));
        await SampleSidecar.SetProtocolAsync(api, "http");
        await SampleSidecar.WritePoliciesAsync(api, jwt, Service, caller: Service);
        await api.PutAsync($"/v1/config?revision-name={RecordedSidecar.Revision}", $$"""
            {"Kind": "service-resolver", "Name": "{{Service}}", "ConnectTimeout": "2m"}
            """);
        await using var app = await FakeApp.SayingAsync(Service);
        var options = RecordedSidecar.Options(PreviousRelease.Newest, cache, app.Port, FreePorts.Next(), upstreamPort);
        await using var sidecar = await SidecarProcess.StartFromAsync(
            PreviousRelease.Folder, Service, scratch.Path, cluster.GrpcAddress(0), options);
        await sidecar.WaitUntilReadyAsync();
        await RecordedSidecar.AssertCallsAsync(upstreamPort, calls);
        await SampleSidecar.WaitUntilCachedAsync(api, Service, cache);
        var dump = await DumpWithoutServerAsync(cluster, sidecar);
        sidecar.Process.Send(Signal.Kill);
        return new(dump) { Calls = calls };
    }

    private static async Task<RecordingManifest> WriteTransparentCacheAsync(
        ClusterProcesses cluster, AdminClient api, TemporaryFolder output)
    {
        const string Service = RecordedSidecar.Service;
        using var scratch = new TemporaryFolder();
        var (cache, upstreamPort, outboundPort) = (output.File("cache"), FreePorts.Next(), FreePorts.Next());
        await SampleTransparentProxy.WriteAsync(api, Service, capturePort: FreePorts.Next());
        await SamplePeering.ImportAsync(cluster, "east");
        await using var app = await FakeApp.SayingAsync(Service);
        var options = RecordedSidecar.Options(PreviousRelease.Newest, cache, app.Port, FreePorts.Next(), upstreamPort, outboundPort);
        await using var sidecar = await SidecarProcess.StartFromAsync(
            PreviousRelease.Folder, Service, scratch.Path, cluster.GrpcAddress(0), options);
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

    /// <summary>A route that no call takes brings the instances of a guarded deployment into the cache.</summary>
    private static async Task<RecordingManifest> WriteHeldEndpointsAsync(ClusterProcesses cluster, AdminClient api, TemporaryFolder output)
    {
        const string Service = RecordedSidecar.Service;
        using var scratch = new TemporaryFolder();
        var cache = output.File("cache");
        var upstreamPort = FreePorts.Next();
        KeyValuePair<string, HttpStatusCode>[] calls = [new("/", HttpStatusCode.OK)];
        await SampleSidecar.SetProtocolAsync(api, "http");
        await new SixthReleaseSamples(api, "held").WriteAsync();
        await api.PutAsync("/v1/config", $$"""
            {"Kind": "service-router", "Name": "{{Service}}", "Routes": [
              {"Match": {"HTTP": {"PathExact": "/shop"} }, "Destination": {"Service": "held-shop"} }]}
            """);
        await using var app = await FakeApp.SayingAsync(Service);
        var options = RecordedSidecar.Options(PreviousRelease.Newest, cache, app.Port, FreePorts.Next(), upstreamPort);
        await using var sidecar = await SidecarProcess.StartFromAsync(
            PreviousRelease.Folder, Service, scratch.Path, cluster.GrpcAddress(0), options);
        await sidecar.WaitUntilReadyAsync();
        await RecordedSidecar.AssertCallsAsync(upstreamPort, calls);
        await SampleSidecar.WaitUntilCachedAsync(api, Service, cache);
        var dump = await DumpWithoutServerAsync(cluster, sidecar);
        sidecar.Process.Send(Signal.Kill);
        return new(dump) { Calls = calls };
    }

    private static async Task<RecordingManifest> WriteAgentDirectoryAsync(
        ClusterProcesses cluster, AdminClient api, TemporaryFolder output) =>
        new(await SampleAgent.WriteAsync(cluster, output.File("cache")));

    private static async Task<RecordingManifest> WriteAgentJournalAsync(
        ClusterProcesses cluster, AdminClient api, TemporaryFolder output) =>
        new(await SampleJournal.WriteAsync(cluster, output.File("cache")));

    private static async Task<RecordingManifest> WriteAgentConflictsAsync(
        ClusterProcesses cluster, AdminClient api, TemporaryFolder output) =>
        new(await SampleConflicts.WriteAsync(cluster, output.File("cache")));

    private static async Task<RecordingManifest> WriteGatewayPoliciesAsync(
        ClusterProcesses cluster, AdminClient api, TemporaryFolder output)
    {
        await RecordedPolicies.WriteAsync(cluster, api, output.File("cache"));
        return new([]);
    }

    private static async Task<RecordingManifest> WriteGatewayCacheAsync(ClusterProcesses cluster, AdminClient api, TemporaryFolder output)
    {
        await RecordedGateway.WriteAsync(cluster, api, output);
        return new([]);
    }

    /// <summary>Apart from the sample state, because a lease needs a database.</summary>
    private static async Task<RecordingManifest> WriteMySqlLeaseAsync(ClusterProcesses cluster, AdminClient api, TemporaryFolder output)
    {
        await using var database = await MariaDbProcess.CreateAsync();
        await SampleMySql.ConnectAsync(api, database);
        await SampleLease.IssueAsync(api);
        var dump = await SampleLease.DumpAsync(api);
        await ServerFiles.KillAndSaveAsync(cluster, output.Path);
        return new(dump);
    }

    private static async Task<RecordingManifest> WritePostgresLeaseAsync(ClusterProcesses cluster, AdminClient api, TemporaryFolder output)
    {
        await using var database = await PostgresProcess.CreateAsync();
        await SamplePostgres.ConnectAsync(api, database);
        await SampleLease.IssueAsync(api);
        var dump = await SampleLease.DumpAsync(api);
        await ServerFiles.KillAndSaveAsync(cluster, output.Path);
        return new(dump);
    }

    private static async Task<RecordingManifest> WriteSavedLoginsAsync(ClusterProcesses cluster, AdminClient api, TemporaryFolder output) =>
        new([]) { Logins = await RecordedLogin.WriteAsync(api, output.File(RecordedLogin.StateFolder)) };
}
