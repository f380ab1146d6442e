using System.Collections.Immutable;

namespace Konsul.Mesh.Model.Versioning;

/// <summary>The features that servers announce. The names are stored and exchanged between releases, so they never change.</summary>
public static class ServerFeatures
{
    /// <summary><c>ConcurrencyLimit</c> and <c>CallerPriority</c> in config entries. Proxies announce it too.</summary>
    public const string ConcurrencyLimit = "concurrency_limit";

    /// <summary>Forgetting the past values of a key.</summary>
    public const string KvPurge = "kv_purge";

    /// <summary>Dropping past values, tombstones and config revisions to keep the state within its quota.</summary>
    public const string HistoryCompaction = "history_compaction";

    /// <summary>A restore that keeps what is running and lowers no fencing token.</summary>
    public const string LiveRestore = "live_restore";

    /// <summary>A check's stated cause, the count of cut calls in a baseline, and a trial that is a retry or has a wider share.</summary>
    public const string TrialEvidence = "trial_evidence";

    /// <summary>
    /// The features that every <see cref="SupportedVersions">supported</see> server has. Nothing here waits for them, but they are still
    /// announced, because a 0.5.0 server holds back each one until all servers do.
    /// </summary>
    public static ImmutableArray<string> Baseline { get; } =
    [
        "basic_auth", "ca_issuer", "client_prefixes", "config_history", "config_sets", "datacenter_failover", "edge", "egress",
        "extended_ca", "external_authorization", "gateway_api", "guarded_deployments", "history_budgets", "key_rotation",
        "kubernetes_clusters", "large_values", "login_methods", "mysql_credentials", "namespaces", "oidc_login", "peering",
        "postgres_roots", "proxyless", "re2_patterns", "report_pacing", "rollout_outcomes", "secrets",
    ];

    /// <summary>The features of this build.</summary>
    public static ImmutableArray<string> Current { get; } =
        [.. Baseline.AddRange(ConcurrencyLimit, KvPurge, HistoryCompaction, LiveRestore, TrialEvidence).Order(StringComparer.Ordinal)];
}
