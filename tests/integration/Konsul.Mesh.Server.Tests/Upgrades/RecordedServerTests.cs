using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Raft.Host.Storage;
using Konsul.Mesh.Releases;
using Konsul.Mesh.Releases.Recordings;
using Konsul.Mesh.Server.Features.Database;
using Konsul.Mesh.Server.Features.Issuers;
using Konsul.Mesh.Server.Features.Login;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Network;
using Konsul.Mesh.TestKit.Processes;
using Microsoft.Extensions.Logging.Abstractions;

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

    /// <summary>The log lacks the entries that the snapshot covers, and the server gets only one of the snapshot's two copies.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task EtcdLog_WithASnapshotOnDiskOrInEtcd_OpensWhole(bool isOnDisk)
    {
        Assert.SkipWhen(EtcdMember.Program is null, "etcd is not installed");
        using var recording = new Recording(PreviousRelease.First, "etcd-snapshot");
        var keys = recording.PathOf("keys.jsonl");
        await using var etcd = (await EtcdMember.StartAsync(Site.OnLoopback(1)))[0];
        await EtcdKeys.ImportAsync(etcd, keys, skipped: key => isOnDisk && key.Contains("/snap", StringComparison.Ordinal));
        if (!isOnDisk)
        {
            Directory.Delete(recording.PathOf("data"), recursive: true);
        }

        await using var server = await RecordedServer.StartAsync(recording, "--log", "etcd", "--etcd-endpoints", etcd.Endpoint);

        Assert.Equal(EtcdKeys.SnapshotIndex(keys), server.Host.Log.Status.SnapshotIndex);
        await recording.Manifest.State!.AssertOpenedAsync(server.Api, recording.Manifest.Dump, recording.Time);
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

        await using var server = await RecordedServer.StartAsync(recording);

        var api = server.Api;
        await SampleLargeValue.AssertStoredAsync(api);
        ApiDump.AssertContains(recording.Manifest.Dump, await SampleIssuer.DumpAsync(api));
        Assert.NotNull(JsonNode.Parse(await api.GetAsync(SampleIssuer.Rotation))!["Issuer"]);

        using var intermediate = await SampleIssuer.ActiveIntermediateAsync(api);
        using var leaf = X509Certificate2.CreateFromPem(await api.FieldAsync("CertPEM", HttpMethod.Get, "/v1/agent/connect/ca/leaf/a"));
        Assert.Equal($"CN={SampleIssuer.RootName}", intermediate.Issuer);
        Assert.Equal(intermediate.Subject, leaf.Issuer);

        // No API shows the token.
        var encrypted = new RecordStore<byte[]>("ca/vault", IssuersJson.Default.ByteArray, secret: true).Read(server.Host.State);
        var vault = JsonSerializer.Deserialize(server.Host.Cipher.Decrypt(encrypted, "ca/vault"), IssuersJson.Default.VaultSettings);
        Assert.StartsWith("hvs.", vault?.Token, StringComparison.Ordinal);
    }

    /// <summary>The recorded database is gone. StoredCredentialsTests revokes such a lease in one that runs.</summary>
    [Theory]
    [InlineData(PreviousRelease.Second, "postgres")]
    [InlineData(PreviousRelease.Fifth, "lease")]
    [InlineData(PreviousRelease.Sixth, "lease")]
    public async Task DataDirectory_WithADatabaseLease_OpensWhole(string commit, string name)
    {
        using var recording = new Recording(commit, name);
        var dump = recording.Manifest.Dump;
        Assert.Contains(dump, line => line.StartsWith("/v1/sys/leases/lookup .data.username = \"konsul-orders-", StringComparison.Ordinal));

        await using var server = await RecordedServer.StartAsync(recording);

        ApiDump.AssertContains(dump, await SampleLease.DumpAsync(server.Api));
        var connection = new DatabaseStore(server.Host.Cipher).Connection(server.Host.State, SampleLease.Name);
        Assert.Equal(SampleLease.Password, connection?.Password);
    }

    /// <summary>No API shows the secret, and the recorded provider is gone.</summary>
    [Theory]
    [InlineData(PreviousRelease.Fifth)]
    [InlineData(PreviousRelease.Sixth)]
    public async Task DataDirectory_WithAnOidcMethod_HasItsClientSecret(string commit)
    {
        using var recording = new Recording(commit, "raft");

        await using var server = await RecordedServer.StartAsync(recording);

        var method = server.Host.State.Acl.AuthMethods.Single(method => method.Id == "tail-sso");
        Assert.Equal(SampleProvider.ClientSecret, AuthMethodSecret.ClientSecret.Open(method, server.Host.Cipher));
    }

    [Fact]
    public void DataDirectory_OfAFollowerThatLostWrites_StillHasToCatchUp()
    {
        using var recording = new Recording(PreviousRelease.Sixth, "catch-up");
        var file = new FileInfo(RecordedCatchUp.FindFile(recording.PathOf("data"))!);

        using var storage = RaftStorage.Open(new() { Directory = file.DirectoryName! }, recording.Time, NullLogger.Instance);

        var target = storage.HardState.CatchUpTo;
        Assert.Equal(file.Name, $"catch-up-{target.Term}-{target.Index}");
        Assert.InRange(storage.LastIndex, 1UL, target.Index - 1);
    }

    private static async Task AssertOpensAsync(Recording recording, string[] moreOptions, Func<AdminClient, Task>? onReady = null)
    {
        await using var server = await RecordedServer.StartAsync(recording, moreOptions);
        if (onReady is not null)
            await onReady(server.Api);

        await recording.Manifest.State!.AssertOpenedAsync(server.Api, recording.Manifest.Dump, recording.Time);
    }
}
