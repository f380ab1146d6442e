using System.Collections.Immutable;

namespace Konsul.Mesh.Model.Versioning;

/// <summary>The features that servers announce. The names are stored and exchanged between releases, so they never change.</summary>
public static class ServerFeatures
{
    /// <summary>Basic authentication in edge policies.</summary>
    public const string BasicAuth = "basic_auth";

    /// <summary>An intermediate CA that an external issuer renews. An older leader would replace it with a generated root.</summary>
    public const string CaIssuer = "ca_issuer";

    /// <summary>Rate limits whose key takes an IPv6 network for one client.</summary>
    public const string ClientPrefixes = "client_prefixes";

    /// <summary>Revisions of config entries, and rollouts.</summary>
    public const string ConfigHistory = "config_history";

    /// <summary>Atomic writes of several config entries.</summary>
    public const string ConfigSets = "config_sets";

    public const string DatacenterFailover = "datacenter_failover";

    /// <summary>TLS and TCP listeners, client certificates, TLS to backends, edge policies, regex rewrites and several mirrors.</summary>
    public const string Edge = "edge";

    /// <summary>Destinations outside the mesh, by host name or address.</summary>
    public const string Egress = "egress";

    /// <summary>RSA roots and imported intermediates.</summary>
    public const string ExtendedCa = "extended_ca";

    public const string ExternalAuthorization = "external_authorization";

    /// <summary>Routes of gateways and consumers, and the route fields that came with them.</summary>
    public const string GatewayApi = "gateway_api";

    /// <summary>Trials of held versions, and the versions that have been released.</summary>
    public const string GuardedDeployments = "guarded_deployments";

    /// <summary>Separate budgets in the history of config entries, and revision numbers that are never used again.</summary>
    public const string HistoryBudgets = "history_budgets";

    public const string KeyRotation = "key_rotation";

    /// <summary>Named Kubernetes clusters, each with its own cluster IPs.</summary>
    public const string KubernetesClusters = "kubernetes_clusters";

    /// <summary>Forgetting the past values of a key.</summary>
    public const string KvPurge = "kv_purge";

    /// <summary>KV values and transactions above 512 KiB.</summary>
    public const string LargeValues = "large_values";

    /// <summary>AppRole, LDAP, and JWT methods with remote keys.</summary>
    public const string LoginMethods = "login_methods";

    /// <summary>MySQL connections of the database secrets engine, and the allowed roles of any connection.</summary>
    public const string MySqlCredentials = "mysql_credentials";

    /// <summary>Service namespaces, pods, and the ACL rule kinds that version 1 commands cannot hold.</summary>
    public const string Namespaces = "namespaces";

    /// <summary>Auth methods of type <c>oidc</c>, and the usernames of people in revisions and rollouts.</summary>
    public const string OidcLogin = "oidc_login";

    public const string Peering = "peering";

    /// <summary>Connections to PostgreSQL that hold their own CA certificates.</summary>
    public const string PostgresRoots = "postgres_roots";

    public const string Proxyless = "proxyless";

    /// <summary>Regular expressions that RE2 accepts and .NET does not.</summary>
    public const string Re2Patterns = "re2_patterns";

    /// <summary>Traffic reports that sum several intervals. An older server would take their proxies for silent.</summary>
    public const string ReportPacing = "report_pacing";

    /// <summary>Calls that hang, are retried or are redirected, in the baselines of rollouts.</summary>
    public const string RolloutOutcomes = "rollout_outcomes";

    public const string Secrets = "secrets";

    /// <summary>The features of 0.1.0 at commit 5846d51e, which announces only <see cref="Namespaces"/>. Commit 64895f8 has none.</summary>
    public static ImmutableArray<string> ImpliedByNamespaces { get; } =
        [DatacenterFailover, ExtendedCa, KeyRotation, LoginMethods, Namespaces, Secrets];

    /// <summary>The features of this build.</summary>
    public static ImmutableArray<string> Current { get; } =
    [
        .. ImpliedByNamespaces.AddRange(ConfigHistory, Egress, ExternalAuthorization, GatewayApi, KubernetesClusters, Peering, Proxyless)
            .AddRange(CaIssuer, ConfigSets, Edge, HistoryBudgets, LargeValues, Re2Patterns, RolloutOutcomes)
            .AddRange(BasicAuth, MySqlCredentials, OidcLogin, ReportPacing)
            .AddRange(ClientPrefixes, GuardedDeployments, PostgresRoots)
            .Add(KvPurge)
            .Order(StringComparer.Ordinal),
    ];
}
