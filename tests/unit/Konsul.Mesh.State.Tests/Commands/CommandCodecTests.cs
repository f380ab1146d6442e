using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Queries;
using Konsul.Mesh.Model.Sessions;
using Konsul.Mesh.State.Acl;
using Konsul.Mesh.State.Authority;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.Deadlines;
using Konsul.Mesh.State.Kv;
using Konsul.Mesh.State.Network;
using Konsul.Mesh.State.Peerings;
using Konsul.Mesh.State.Rollouts;
using Konsul.Mesh.State.Sessions;
using Konsul.Mesh.State.Transactions;
using static Konsul.Mesh.State.Tests.StoreFixture;

namespace Konsul.Mesh.State.Tests.Commands;

public sealed class CommandCodecTests
{
    private static readonly DateTimeOffset At = DateTimeOffset.UnixEpoch;

    private static readonly AclGrants Grants = new()
    {
        Policies = ["p"],
        ServiceIdentities = [new AclServiceIdentity { ServiceName = "web", Datacenters = ["dc1"] }],
        NodeIdentities = [new AclNodeIdentity { NodeName = "n1", Datacenter = "dc1" }],
        TemplatedPolicies = [new AclTemplatedPolicy { TemplateName = "builtin/service", Name = "web" }],
    };

    public static TheoryData<Command> All =>
    [
        new Register { Node = NodeOf(), Services = [Service("api", tags: ["a", "b"]), Sidecar("api")], Checks = [Check("c", "api")], ReplaceChecks = true },
        new Deregister { Node = "n1", ServiceIds = ["a"], CheckIds = ["c"] },
        new UpdateChecks { Updates = [new CheckUpdate { Node = "n1", CheckId = "c", Status = CheckStatus.Warning, Output = "zäh" }] },
        new KvSet { Key = "a/ß", Value = new byte[] { 0, 255 }, Flags = ulong.MaxValue, Cas = 0 },
        new KvDelete { Key = "a", Recurse = true },
        new UpsertIntention { Intention = IntentionOf("web", "*", IntentionAction.Allow), CreateOnly = true },
        new DeleteIntention { SourceName = "web", DestinationName = "*" },
        new InitializeCa { ClusterId = Guid.AllBitsSet, Roots = [Root("r1")] },
        new SetRoots { Roots = [Root("r2"), Root("r1", active: false)], Cas = 7 },
        new PublishRoot { Root = Root("r2", active: false) with { CrossSigned = new("r1", new byte[] { 7 }) }, WaitUntil = At, Reason = "because", Cas = 8 },
        new ActivateRoot { RootId = "r2", At = At, OldTrustedUntil = At, Cas = 9 },
        new AbandonRoot { RootId = "r2", Cas = 10 },
        new RemoveRoot { RootId = "r1", At = At, Cas = 11 },
        new SetCaConfig { Config = new CaConfig { LeafCertTtl = TimeSpan.FromHours(1), PrivateKeyType = "ec" }, LeafCertTtlBefore = TimeSpan.FromHours(72), Cas = 12 },
        new KvSet { Key = "a", Ttl = TimeSpan.FromSeconds(3) },
        new KvLock { Key = "a", Value = new byte[] { 1 }, Flags = 2, Session = "s" },
        new KvUnlock { Key = "a", Session = "s" },
        new KvRollback { Key = "a", Version = 3 },
        new CreateSession
        {
            Session = new Session { Id = "s", Node = "n1", NodeChecks = ["c"], ServiceChecks = [new SessionServiceCheck("d", "")], Ttl = TimeSpan.FromSeconds(10) },
        },
        new DestroySession { Key = "s" },
        new RenewSession { Key = "s" },
        new Expire { Due = [new Deadline(DeadlineKind.LockDelay, "a", TimeSpan.FromSeconds(15), 9)] },
        new Transaction
        {
            Operations =
            [
                new TxnOperation { Subject = TxnSubject.Key, Verb = TxnVerb.Cas, Key = "a", Value = new byte[] { 1 }, Index = 4 },
                new TxnOperation { Subject = TxnSubject.Node, Verb = TxnVerb.Set, Node = NodeOf() },
                new TxnOperation { Subject = TxnSubject.Service, Verb = TxnVerb.Set, Service = Service("api") },
                new TxnOperation { Subject = TxnSubject.Check, Verb = TxnVerb.Set, Check = Check("c") },
            ],
        },
        new FireEvent { Event = new UserEvent { Id = "e", Name = "deploy", Payload = new byte[] { 1, 255 }, ServiceFilter = "^w" } },
        new UpdateCoordinates { Coordinates = [new NetworkCoordinate { Node = "n1", Vector = [0.1, 0, 0, 0, 0, 0, 0, -0.5], Height = 1e-5 }] },
        new Batch { Commands = [new KvSet { Key = "a" }, new KvDelete { Key = "b" }] },
        new SetConfigEntry
        {
            Entry = ConfigEntryReader.Read(
                """{"Kind":"service-intentions","Name":"api","Sources":[{"Name":"web","Permissions":[{"Action":"allow","HTTP":{"PathPrefix":"/"}}]}]}"""u8),
            Cas = 3,
            Ids = ["a"],
        },
        new DeleteConfigEntry { Kind = "mesh", Name = "mesh", Cas = 1 },
        new SetPreparedQuery
        {
            Query = new PreparedQuery { Id = "q", Template = new QueryTemplate(), Service = new QueryService { Service = "a", Failover = new QueryFailover() }, Dns = new QueryDns() },
        },
        new DeletePreparedQuery { Id = "q" },
        new BootstrapAcl { Token = new AclToken { Id = "t", SecretId = "s" }, ResetIndex = 3 },
        new SetAcl<AclToken> { Record = new AclToken { Id = "t", SecretId = "s", Grants = Grants, Roles = ["r"], AuthMethod = "m", ExpirationTime = At }, IsNew = true },
        new SetAcl<AclPolicy> { Record = new AclPolicy { Id = "p", Name = "kv", Rules = "key \"a\" { policy = \"read\" }", Datacenters = ["dc1"] } },
        new SetAcl<AclRole> { Record = new AclRole { Id = "r", Name = "dev", Grants = Grants } },
        new SetAcl<AclAuthMethod> { Record = new AclAuthMethod { Id = "m", Type = "jwt", MaxTokenTtl = TimeSpan.FromMinutes(5) } },
        new SetAcl<AclBindingRule> { Record = new AclBindingRule { Id = "b", AuthMethod = "m", BindType = AclBindType.Role, BindName = "${value.group}" } },
        new DeleteAcl { Kind = AclKind.AuthMethod, Id = "m" },
        new AssignVirtualAddresses(),
        new AssignManualAddresses { Service = "api", Addresses = ["10.0.0.1"] },
        new SetPeering { Peering = new() { Name = "east", Id = "i", Salt = "s", Mesh = new("d", "dc1", [new byte[] { 1 }], ["a:1"]) } },
        new UpdateImports { Peer = "east", Session = "s", Removed = ["db"], Services = [new() { Peer = "east", Name = "api" }] },
        new DeletePeering { Name = "east" },
        new SetRollout
        {
            Stamp = new("actor", "v2", "guarded change", "r", DateTimeOffset.UnixEpoch),
            Changes = new([new() { Entry = new ServiceDefaults { Name = "cart" } }], []),
            Rollout = new()
            {
                Id = "r",
                Stamp = new(),
                Entries = [new("service-defaults", "cart", 0, null)],
                Canary = new("cart", "v1", "v2", [10, 100]),
                Scopes = [new("cart", null, ["cart"], ["cart"])],
                PredictedDenials = [new("web", "cart", 1)],
                Baselines = [new(new("dc1", 0), new(9, 1, 2, 3, [9]), new(1, 0, 0, 0, [1]), [1.25], 5)],
                Evidence = [new(new("dc1", 0, "web"), "errors", true, "all failed")],
            },
        },
        new ApplyConfigSet
        {
            Stamp = new("actor", "v3", Time: DateTimeOffset.UnixEpoch),
            UsesBudgets = true,
            Changes = new(
                [new() { Entry = new ServiceResolver { Name = "cart" }, Cas = 0 }], [new() { Kind = "service-defaults", Name = "cart" }]),
        },
    ];

    [Theory]
    [MemberData(nameof(All))]
    public void Decode_EncodedCommand_EncodesToTheSameBytes(Command command)
    {
        var bytes = CommandCodec.Encode(command);

        var decoded = CommandCodec.Decode(bytes);

        Assert.Equal(command.GetType(), decoded.GetType());
        Assert.Equal(bytes, CommandCodec.Encode(decoded));
    }

    /// <summary>
    /// Commands of earlier versions must decode completely. The generated reader leaves absent members null despite their initializers, so
    /// a new member fails here until the codec supplies its default. A new kind of command goes at the end of the samples, and
    /// KONSUL_UPDATE_GOLDEN=1 writes its line to Golden/commands.txt.
    /// </summary>
    [Fact]
    public void Decode_BytesOfEveryRelease_LeavesNoMemberUnset()
    {
        var encoded = All.Select(row => Convert.ToBase64String(CommandCodec.Encode(row.Data)));
        var lines = PinnedLines.Read("commands.txt", encoded);

        var unset = lines.SelectMany(line => UnsetMembers.Of(CommandCodec.Decode(Convert.FromBase64String(line)))).Distinct();

        Assert.Equal(All.Count, lines.Length);
        Assert.Empty(unset);
    }

    [Theory]
    [InlineData(200, 1)]
    [InlineData(5, 6)]
    [InlineData(1, 9)]
    public void Apply_UnknownKindOrVersion_ThrowsNamedException(byte kind, byte version)
    {
        var store = new StateStore();

        Assert.Throws<UnknownCommandException>(() => store.Apply(1, new byte[] { (byte)'K', kind, version, (byte)'{', (byte)'}' }));
        Assert.Equal(0UL, store.View.Index);
    }

    /// <summary>A kind, then the body; kind 0 stands for bytes without a header.</summary>
    public static TheoryData<byte, string> Garbage => new()
    {
        { 0, "" },
        { 0, "x" },
        { 5, "" },
        { 5, "{" },
        { 5, "null" },
        { 5, "{}" },
        { 5, """{"Key":7}""" },
        { 5, """{"Key":null}""" },
        { 5, """{"Key":"\ud800"}""" },
        { 2, """{"Node":null}""" },
        { 2, """{"Node":{"Name":"n","Address":"a"},"Services":null}""" },
        { 2, """{"Node":{"Name":"n","Address":"a"},"Services":[null]}""" },
        { 4, """{"Updates":null}""" },
        { 7, """{"Intention":null}""" },
        { 10, """{"Roots":null,"Cas":0}""" },
        { 30, """{"Key":"a","Session":null}""" },
        { 32, """{"Session":null}""" },
        { 35, """{"Due":null}""" },
        { 36, """{"Operations":null}""" },
        { 36, """{"Operations":[null]}""" },
        { 36, """{"Operations":[{"Subject":1,"Verb":1}]}""" },
        { 1, "zzzz" },
        { 60, "{}" },
        { 60, """{"Entry":null}""" },
        { 60, """{"Entry":{"Kind":"nope"}}""" },
        { 60, """{"Entry":{"Kind":"service-router","Routes":[7]}}""" },
        { 61, """{"Kind":null,"Name":null}""" },
        { 62, """{"Query":{}}""" },
        { 62, """{"Query":null}""" },
        { 70, """{"Token":null}""" },
        { 71, "{}" },
        { 71, """{"Record":{"Id":null,"SecretId":null}}""" },
        { 72, """{"Record":null}""" },
        { 74, """{"Record":{}}""" },
        { 76, """{"Kind":1,"Id":null}""" },
        { 1, "\u0003\0\0\0K\u0001\u0001" },
    };

    [Theory]
    [MemberData(nameof(Garbage))]
    public void Apply_Garbage_FailsWithReasonAndChangesNothing(byte kind, string body)
    {
        byte[] bytes = [.. kind == 0 ? [] : (byte[])[(byte)'K', kind, 1], .. System.Text.Encoding.UTF8.GetBytes(body)];
        var fixture = new StoreFixture();
        fixture.Register(Service("api"), Check("c", "api"));
        var before = fixture.Hash();

        var result = fixture.Store.Apply(99, bytes);

        Assert.Equal(ApplyFailure.Invalid, result.Failure);
        Assert.NotEqual("", result.Reason);
        Assert.Equal(before, fixture.Hash());
        Assert.Equal(99UL, fixture.View.Index);
    }

    [Fact]
    [Trait("Suite", "simulation")]
    public void Apply_EveryTruncationAndByteFlipOfACommand_NeverThrows()
    {
        var bytes = CommandCodec.Encode(new Batch { Commands = [.. All.Select(row => row.Data).Where(c => c is not Batch)] });
        var store = new StateStore();
        ulong index = 0;

        for (var i = 0; i < bytes.Length; i++)
        {
            var flipped = (byte[])bytes.Clone();
            flipped[i] ^= 0x04;
            foreach (var input in new[] { bytes.AsMemory(0, i), flipped })
            {
                try
                {
                    var result = store.Apply(++index, input);
                    Assert.Equal(result.Success, result.Reason.Length == 0);
                }
                catch (UnknownCommandException)
                {
                    // The flip hit a kind or a version.
                }
            }
        }

        Assert.Equal(2UL * (ulong)bytes.Length, index);
    }
}
