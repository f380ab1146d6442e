using System.Diagnostics.CodeAnalysis;
using Konsul.Mesh.State.Acl;
using Konsul.Mesh.State.Authority;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Cluster;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.Deadlines;
using Konsul.Mesh.State.History;
using Konsul.Mesh.State.Intentions;
using Konsul.Mesh.State.Kv;
using Konsul.Mesh.State.Network;
using Konsul.Mesh.State.Peerings;
using Konsul.Mesh.State.Rollouts;
using Konsul.Mesh.State.Sessions;
using Konsul.Mesh.State.Tables;
using Konsul.Mesh.State.Transactions;
using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.State;

/// <summary>The whole state at one log index. Immutable: use a single view to build a consistent response.</summary>
public sealed class StateView
{
    private const string AgentOnlySwitch = "Konsul.Mesh.State.AgentOnly";

    internal StateView(TableSet tables) => Tables = tables;

    internal static StateSchema Schema { get; } = IsAgentOnly ? AgentSchema() : ServerSchema();

    /// <summary>Set for konsul-proxy. Native AOT builds the data of every reachable type in each sidecar's private memory.</summary>
    [FeatureSwitchDefinition(AgentOnlySwitch)]
    private static bool IsAgentOnly => AppContext.TryGetSwitch(AgentOnlySwitch, out var isSet) && isSet;

    internal TableSet Tables { get; }

    /// <summary>The client-visible index: the last applied entry's, offset by restores; 0 before the first entry.</summary>
    public ulong Index => Tables.Index;

    /// <summary>How far <see cref="Index"/> is ahead of the log's own.</summary>
    public ulong IndexOffset => Tables.IndexOffset;

    public StateUsage Usage => Tables.Usage;

    /// <summary>The bytes of a snapshot that is staged for a restore, which are not in <see cref="Usage"/>.</summary>
    public long StagedBytes => Cluster.Tables.Staged.Values.Sum(piece => (long)piece.Bytes.Length);

    /// <summary>The values that are kept outside the heap. One that several rows share is repeated.</summary>
    public IEnumerable<PagedValue> PagedValues => Kv.Tables.Entries.Values.Select(row => row.Value)
        .Concat(Kv.Tables.History.Rows.Values.SelectMany(kept => kept, (_, past) => past.Value))
        .Concat(Cluster.Tables.Staged.Values.Select(piece => piece.Bytes))
        .Select(PagedValue.Behind)
        .OfType<PagedValue>();

    /// <summary>Null until the CA was initialised.</summary>
    public CaTable? Ca => Tables.Get<CaTable?>();

    /// <summary>All pending expiries.</summary>
    public IEnumerable<Deadline> Deadlines => Tables.Get<DeadlineTable>().Rows.Values;

    public CatalogView Catalog => field ??= new(Tables.Get<CatalogTables>());

    public KvView Kv => field ??= new(Tables.Get<KvTables>());

    public IntentionView Intentions => field ??= new(Tables.Get<IntentionTables>());

    public ClusterView Cluster => field ??= new(Tables.Get<ClusterTables>());

    public SessionView Sessions => field ??= new(Tables.Get<SessionTables>(), Kv.Tables);

    public ConfigView Config => field ??= new(Tables.Get<ConfigTables>(), Intentions);

    public QueryView Queries => field ??= new(Tables.Get<ConfigTables>());

    public NetworkView Network => field ??= new(Tables.Get<NetworkTables>());

    public AclView Acl => field ??= new(Tables.Get<AclTables>());

    public PeeringView Peerings => field ??= new(Tables.Get<PeeringTables>());

    public ConfigHistory History => Tables.Get<ConfigHistory>();

    public RolloutTable Rollouts => Tables.Get<RolloutTable>();

    /// <summary>Append only: the digest and the triggers follow this order.</summary>
    private static StateSchema ServerSchema() => new(
        new SharedIndexes(),
        new SessionDescriptor(),
        new KvDescriptor(),
        new ClusterDescriptor(),
        new CaDescriptor(),
        new CatalogDescriptor(),
        new IntentionDescriptor(),
        new DeadlineDescriptor(),
        new ConfigDescriptor(),
        new NetworkDescriptor(),
        new AclDescriptor(),
        new TransactionDescriptor(),
        new PeeringDescriptor(),
        new HistoryDescriptor(),
        new RolloutDescriptor(),
        new ConfigSetDescriptor(),
        new CompactionDescriptor());

    /// <summary>A node agent writes only its own registrations and queued keys.</summary>
    private static StateSchema AgentSchema() => new(
        new KvDescriptor(),
        new CatalogDescriptor(),
        new DeadlineDescriptor(),
        new EmptyTable<SessionTables>(SessionTables.Empty),
        new EmptyTable<ClusterTables>(ClusterTables.Empty),
        new EmptyTable<CaTable?>(null),
        new EmptyTable<IntentionTables>(IntentionTables.Empty),
        new EmptyTable<ConfigTables>(ConfigTables.Empty),
        new EmptyTable<NetworkTables>(NetworkTables.Empty),
        new EmptyTable<AclTables>(AclTables.Empty),
        new EmptyTable<PeeringTables>(PeeringTables.Empty));
}
