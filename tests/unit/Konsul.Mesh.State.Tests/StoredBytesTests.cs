using System.Buffers.Binary;
using System.Security.Cryptography;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Sessions;
using Konsul.Mesh.State.Acl;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Cluster;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.History;
using Konsul.Mesh.State.Kv;
using Konsul.Mesh.State.Peerings;
using Konsul.Mesh.State.Rollouts;
using Konsul.Mesh.State.Sessions;
using Konsul.Mesh.State.Snapshots;
using Konsul.Mesh.State.Tests.Commands;
using Konsul.Mesh.State.Transactions;

using static Konsul.Mesh.State.Tests.StoreFixture;

namespace Konsul.Mesh.State.Tests;

/// <summary>Servers of different releases exchange these bytes and compare these digests, so the pinned values must hold.</summary>
public sealed class StoredBytesTests
{
    private static readonly Command[] Log =
    [
        .. CommandCodecTests.All.Select(row => row.Data)
            .Where(command => command is not (SetPeering or DeletePeering or UpdateImports or SetRollout or ApplyConfigSet)),
        new Register { Node = NodeOf("n2"), Services = [Service("db", node: "n2"), Sidecar("db", "n2")] },
        new Deregister { Node = "n2", ServiceIds = ["db-sidecar-proxy"] },
        new Deregister { Node = "n2", ServiceIds = ["db"] },
        new Register { Node = NodeOf(), Services = [Service("web")] },
        new Register { Node = NodeOf(), Checks = [Check("disk")] },
        new CreateSession { Session = new Session { Id = "holder", Node = "n1", NodeChecks = ["disk"], Ttl = TimeSpan.FromSeconds(10) } },
        new KvLock { Key = "lock", Value = new byte[] { 1 }, Flags = 3, Session = "holder" },
        new KvSet { Key = "plain", Value = new byte[] { 2 }, Flags = 4 },
        new KvSet { Key = "timed", Ttl = TimeSpan.FromSeconds(5) },
        new UpsertIntention { Intention = IntentionOf("web", "db") },
        new SetAcl<AclToken> { Record = new AclToken { Id = "t2", SecretId = "s2" }, IsNew = true },
        new SetAcl<AclPolicy> { Record = new AclPolicy { Id = "p", Name = "kv" }, IsNew = true },
        new SetAcl<AclRole> { Record = new AclRole { Id = "r", Name = "dev" }, IsNew = true },
        new SetAcl<AclAuthMethod> { Record = new AclAuthMethod { Id = "m", Type = "jwt" }, IsNew = true },
        new SetAcl<AclBindingRule>
        {
            Record = new() { Id = "b", AuthMethod = "m", BindType = AclBindType.Role, BindName = "dev" },
            IsNew = true,
        },
        new SetPreparedQuery { Query = new() { Id = "q", Service = new() { Service = "db" } } },
        new RegisterServer { Server = new() { Id = "1", Name = "a", RaftAddress = "a:1", HttpAddress = "a:2", GrpcAddress = "a:3" } },
        new RemoveServer { Id = "2" },
        new SetAutopilot { Config = new AutopilotConfig() },
        new StagePiece { Upload = "u", Number = 0, Bytes = new byte[] { 5 } },
        new RestoreStaged { Upload = "other", Pieces = 1, Sha256 = "" },
    ];

    /// <summary>Each later log is applied after the snapshot of the one before, so that it only adds lines.</summary>
    private static readonly Command[] PeeringLog =
    [
        new SetPeering { Peering = new() { Name = "east", Id = "i", Salt = "s", Session = "s", Mesh = new("d", "dc1", [], ["a:1"]) } },
        new UpdateImports { Peer = "east", Session = "s", Services = [new() { Peer = "east", Name = "api" }] },
        new DeletePeering { Name = "west" },
    ];

    private static readonly Command[] HistoryLog =
    [
        CommandCodecTests.All.Select(row => row.Data).OfType<SetRollout>().Single(),
        new UpsertIntention { Intention = IntentionOf("cart", "db"), Stamp = new("actor", Time: DateTimeOffset.UnixEpoch) },
    ];

    /// <summary>The provider's revision exceeds its budget, so it leaves a floor behind.</summary>
    private static readonly Command[] BudgetsLog =
    [
        CommandCodecTests.All.Select(row => row.Data).OfType<ApplyConfigSet>().Single(),
        new SetConfigEntry
        {
            Entry = new JwtProvider { Name = "large", Issuer = new('x', HistoryBudgets.MeshKindBytes) },
            Stamp = new("actor", "v3", Time: DateTimeOffset.UnixEpoch),
            UsesBudgets = true,
        },
    ];

    private static readonly Command[] DeploymentLog =
    [
        new SetDeployment { Rollout = Trial("a").Ended(RolloutStatus.Passed, "Good.", DateTimeOffset.UnixEpoch) },
        new SetDeployment
        {
            Rollout = Trial("b").Ended(RolloutStatus.Reverted, "Bad.", DateTimeOffset.UnixEpoch) with { IsRestored = true },
        },
        new SetDeployment { Rollout = Trial("c") },
        new ForgetRejection { Service = "api", Version = "b" },
    ];

    private static readonly Command[] PurgeLog =
    [
        new KvSet { Key = "plain", Value = new byte[] { 3 } },
        new KvPurge { Key = "pla", Recurse = true },
        new CompactHistory { Part = HistoryPart.Revisions },
    ];

    [Fact]
    public void Apply_EveryKindOfCommand_GivesThePinnedBytesDigestsAndSnapshot()
    {
        var store = new StateStore();
        List<string> lines = [.. Describe(store, Log)];
        lines.AddRange([.. Describe(store, PeeringLog).Except(lines)]);
        lines.AddRange([.. Describe(store, HistoryLog).Except(lines)]);
        lines.AddRange([.. Describe(store, BudgetsLog).Except(lines)]);
        lines.AddRange([.. Describe(store, DeploymentLog).Except(lines)]);
        lines.AddRange([.. Describe(store, PurgeLog).Except(lines)]);

        var snapshot = Snapshot(store);
        var restored = new StateStore();
        restored.Restore(new MemoryStream(snapshot));
        Assert.Equal(PinnedLines.Read("stored-bytes.txt", lines), lines);
        Assert.Equal(snapshot, Snapshot(restored));
        Assert.Equal(StateDigest.Of(store.View), StateDigest.Of(restored.View));
        var pinned = lines.ConvertAll(line => string.Join(' ', line.Split(' ')[..2]));
        Assert.All(StateView.Schema.Commands.Keys, kind => Assert.Contains($"command {kind}", pinned));
        Assert.All(StateView.Schema.Sections, section => Assert.Contains($"record {section.Id}", pinned));
    }

    private static Rollout Trial(string version) => new()
    {
        Id = version,
        Stamp = new RevisionStamp(Rollout: version),
        Entries = [],
        Deployment = new DeploymentPlan("api", version, ["api"], []),
        Duration = TimeSpan.FromMinutes(1),
        Scopes = [new CallScope("api", null, ["api"], ["api"])],
        StartedAt = DateTimeOffset.UnixEpoch,
        StepStartedAt = DateTimeOffset.UnixEpoch,
    };

    private static byte[] Snapshot(StateStore store)
    {
        using var stream = new MemoryStream();
        StateStore.WriteSnapshot(store.View, stream);
        return stream.ToArray();
    }

    private static string Hash(ReadOnlySpan<byte> bytes) => Convert.ToHexStringLower(SHA256.HashData(bytes))[..16];

    /// <summary>The releases wrote some commands in a higher version, so that still older servers would stop at them.</summary>
    private static byte[] EncodeAsReleased(Command command)
    {
        const int VersionOffset = 2;
        var bytes = CommandCodec.Encode(command);
        Assert.Equal(1, bytes[VersionOffset]);
        bytes[VersionOffset] = command switch
        {
            ConfigCommand { UsesBudgets: true } => 4,
            ConfigCommand { Stamp: not null } => 3,
            _ => 1,
        };
        return bytes;
    }

    private static List<string> Describe(StateStore store, Command[] log)
    {
        var lines = new List<string>();
        foreach (var command in log.Select(EncodeAsReleased))
        {
            store.Apply(store.View.Index + 1, command);
            lines.Add($"command {command[1]} {CommandCodec.NameOf(command)} {Hash(command)} digest {StateDigest.Of(store.View):x32}");
        }

        var snapshot = Snapshot(store);
        lines.Add($"header {Hash(snapshot.AsSpan(0, SnapshotFormat.HeaderSize))}");
        for (var rest = snapshot.AsSpan(SnapshotFormat.HeaderSize); !rest.IsEmpty;)
        {
            var size = SnapshotFormat.RecordHeaderSize + BinaryPrimitives.ReadInt32LittleEndian(rest[1..]);
            lines.Add($"record {rest[0]} {Hash(rest[..size])}");
            rest = rest[size..];
        }

        return lines;
    }
}
