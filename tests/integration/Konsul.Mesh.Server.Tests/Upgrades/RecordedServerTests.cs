using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Releases;
using Konsul.Mesh.Releases.Recordings;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Startup;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Network;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Server.Tests.Upgrades;

/// <summary>The server opens the data that eng/release/record-release.sh recorded from each release.</summary>
public sealed class RecordedServerTests
{
    public static TheoryData<string> Commits => [.. PreviousRelease.All];

    [Theory]
    [MemberData(nameof(Commits))]
    public async Task DataDirectory_WithSnapshotAndLogTail_OpensWhole(string commit)
    {
        using var recording = new Recording(commit, "raft");
        var snapshot = Assert.Single(Directory.GetFiles(recording.PathOf("data"), "*.snap", SearchOption.AllDirectories));
        var index = Path.GetFileNameWithoutExtension(snapshot)["snap-".Length..].TrimStart('0');

        // A server that cannot read the snapshot replays the whole log instead, and reaches the same state.
        await AssertOpensAsync(recording, [], async api =>
            Assert.Contains($"\nkonsul_raft_snapshot_index {index}\n", await api.GetAsync("/metrics"), StringComparison.Ordinal));
    }

    [Theory]
    [MemberData(nameof(Commits))]
    public async Task SnapshotArchive_RestoredIntoANewCluster_OpensWhole(string commit)
    {
        using var recording = new Recording(commit, "archive");

        await AssertOpensAsync(recording, [], async api =>
        {
            await Eventually.HoldsAsync("the new cluster is empty", async () => await api.Http.GetStringAsync("/v1/query") == "[]");
            using var archive = new ByteArrayContent(await File.ReadAllBytesAsync(recording.PathOf("backup.snap")));
            using var response = await api.Http.PutAsync("/v1/snapshot", archive);
            Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
        });
    }

    [Theory]
    [MemberData(nameof(Commits))]
    public async Task EtcdLog_ReadByAServerWithoutLocalData_OpensWhole(string commit)
    {
        Assert.SkipWhen(EtcdMember.Program is null, "etcd is not installed");
        using var recording = new Recording(commit, "etcd");
        await using var etcd = (await EtcdMember.StartAsync(Site.OnLoopback(1)))[0];
        await EtcdKeys.ImportAsync(etcd, recording.PathOf("keys.jsonl"));

        await AssertOpensAsync(recording, ["--log", "etcd", "--etcd-endpoints", etcd.Endpoint]);
    }

    /// <summary>A server deletes only the snapshots that the manifest in its data directory lists.</summary>
    [Theory]
    [InlineData(PreviousRelease.Third)]
    [InlineData(PreviousRelease.Fourth)]
    [InlineData(PreviousRelease.Fifth)]
    [InlineData(PreviousRelease.Sixth)]
    public async Task ScheduledSnapshot_OfTheRelease_CountsTowardTheRetention(string commit)
    {
        using var recording = new Recording(commit, "raft");
        var backups = recording.PathOf("backups");
        var recorded = Assert.Single(Directory.GetFiles(backups));

        await AssertOpensAsync(recording, ["--backup-dir", backups, "--backup-interval", "1s", "--backup-retain", "1"], _ =>
            Eventually.HoldsAsync("a new snapshot replaces the recorded one", () => Task.FromResult(!File.Exists(recorded))));
    }

    /// <summary>The recorded Vault is gone, as in an outage. The intermediate that it signed must stay in use.</summary>
    [Theory]
    [InlineData(PreviousRelease.Fourth)]
    [InlineData(PreviousRelease.Fifth)]
    [InlineData(PreviousRelease.Sixth)]
    public async Task DataDirectory_WithAnIssuerAndALargeValue_OpensWhole(string commit)
    {
        using var recording = new Recording(commit, "issuer");

        await WithServerAsync(recording, [], async api =>
        {
            await SampleLargeValue.AssertStoredAsync(api);
            ApiDump.AssertContains(recording.Manifest.Dump, await SampleIssuer.DumpAsync(api));
            Assert.NotNull(JsonNode.Parse(await api.GetAsync(SampleIssuer.Rotation))!["Issuer"]);

            using var intermediate = await SampleIssuer.ActiveIntermediateAsync(api);
            using var leaf = X509Certificate2.CreateFromPem(await api.FieldAsync("CertPEM", HttpMethod.Get, "/v1/agent/connect/ca/leaf/a"));
            Assert.Equal($"CN={SampleIssuer.RootName}", intermediate.Issuer);
            Assert.Equal(intermediate.Subject, leaf.Issuer);
        });
    }

    /// <summary>The recorded database is gone. StoredCredentialsTests revokes such a lease in one that runs.</summary>
    [Theory]
    [InlineData(PreviousRelease.Fifth)]
    [InlineData(PreviousRelease.Sixth)]
    public async Task DataDirectory_WithAMySqlLease_OpensWhole(string commit)
    {
        using var recording = new Recording(commit, "lease");
        var dump = recording.Manifest.Dump;
        Assert.Contains(dump, line => line.StartsWith("/v1/sys/leases/lookup .data.username = \"konsul-orders-", StringComparison.Ordinal));

        await WithServerAsync(recording, [], async api => ApiDump.AssertContains(dump, await SampleMySql.DumpAsync(api)));
    }

    private static Task AssertOpensAsync(Recording recording, string[] moreOptions, Func<AdminClient, Task>? onReady = null) =>
        WithServerAsync(recording, moreOptions, async api =>
        {
            if (onReady is not null)
                await onReady(api);

            await recording.Manifest.State!.AssertOpenedAsync(api, recording.Manifest.Dump, recording.Time);
        });

    private static async Task WithServerAsync(Recording recording, string[] moreOptions, Func<AdminClient, Task> test)
    {
        var http = $"127.0.0.1:{FreePorts.Next()}";
        string[] options =
        [
            "--node-id", "node-0", "--data-dir", recording.PathOf("data"), "--ca-kek-file", recording.PathOf("data.kek"),
            "--http-addr", http, "--grpc-addr", "127.0.0.1:0", "--dns-addr", "127.0.0.1:0", "--raft-addr", "127.0.0.1:0",
            "--default-intention-policy", "allow", .. PreviousRelease.ServerOptions, .. moreOptions,
        ];
        await using var server = new InProcessProgram(ServerOptions.Schema, options, recording.Time, async context =>
        {
            var parts = ServerParts.Of(context, () => StaticDefinitions.Empty);
            await using var started = await KonsulServer.StartAsync(ServerSettings.From(context.Values), parts, context.Drain.Draining);
            await await Task.WhenAny(context.WhenDrainingAsync(), started.Failed);
            return 0;
        });
        using var api = new AdminClient(new Uri($"http://{http}"), server.ThrowIfEnded);
        await server.WaitUntilReadyAsync(api.Http, "/health/ready");
        await test(api);
    }
}
