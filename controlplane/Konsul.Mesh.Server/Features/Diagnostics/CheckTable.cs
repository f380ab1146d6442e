using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Platforms;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;
using Condition = Konsul.Mesh.Server.Features.Diagnostics.CheckDefinition.Condition;

namespace Konsul.Mesh.Server.Features.Diagnostics;

/// <summary>Every check, in the order of the report. <c>make docs</c> writes the manual's list from it.</summary>
internal static class CheckTable
{
    private const string NoService = "This token may read no service.";

    private static readonly Condition Nothing = new("", _ => true);
    private static readonly Condition Operator = new("`operator:read`", run => run.IsOperator, "This token lacks operator:read.");
    private static readonly Condition Service = new("`service:read`", run => run.ReadsAService, NoService);

    private static readonly Condition OperatorOrService =
        new("`operator:read` or `service:read`", run => run.IsOperator || run.ReadsAService, NoService);

    private static readonly Condition Peering =
        new("`peering:read`", run => run.Reads(AclResource.Peering), "This token lacks peering:read.");

    public static IReadOnlyList<CheckDefinition> All { get; } = [.. Cluster(), .. Proxies(), .. Services(), .. Config(), .. Kubernetes()];

    private static CheckDefinition[] Cluster() =>
    [
        new("cluster", "quorum", "There is a leader, and every server is healthy", Operator, run => run.Cluster.Quorum(run.Servers)),
        new("cluster", "server-storage", "The servers' disks respond and have room", Operator, run => run.Cluster.Storage()),
        new("cluster", "state-size", "The state is well below its quota", Operator, StateSize),
        new("cluster", "server-load", "No server sheds load", Operator, run => run.Cluster.Load()),
        new("cluster", "server-versions", "The servers run one version", Operator, run => run.Cluster.Versions()),
        new("cluster", "server-clocks", "The servers' clocks agree", Operator, run => run.Cluster.Clocks()),
        new("cluster", "security", "No server is open to other hosts, or has weaker options than the cluster", Operator,
            run => SecurityFindings.Of(run.Facts.View, run.Security)),
        new("cluster", "ca", "The CA and the servers have valid certificates", Operator, run => run.Cluster.Authority(run.Ca)),
        new("cluster", "datacenters", "Other datacenters respond", Operator, run => run.Cluster.Datacenters(run.Links)),
        new("cluster", "peerings", "Peerings are active", Peering, run => new PeeringFindings(run.Facts).All(run.Reads)),
        new("cluster", "components", "No server, agent, controller or proxy reports a lasting fault", OperatorOrService, Components),
        new("cluster", "auth-methods", "Auth methods reach their providers, and their rules name mapped claims", Nothing,
            run => run.AuthMethods!)
        {
            AppearsWith = new("An auth method, and `acl:read`", run => run.AuthMethods is not null),
        },
        new("cluster", "database-connections", "The databases for dynamic credentials respond", Nothing, run => run.Databases!)
        {
            AppearsWith = new("A connection that the token may read", run => run.Databases is not null),
        },
        new("cluster", "database-leases", "Database users are dropped when their leases end", Nothing, run => run.Leases!)
        {
            AppearsWith = new("A lease that the token may list", run => run.Leases is not null),
        },
        new("cluster", "acl-policies", "ACL policies have their rules", Nothing, run => PolicyChecks.Of(run.Facts.View.Acl.Policies))
        {
            AppearsWith = new("ACLs, and `acl:read`", run => run.Access.IsChecked && run.Reads(AclResource.Acl)),
        },
    ];

    private static CheckDefinition[] Proxies() =>
    [
        new("proxies", "proxy-connections", "Every registered proxy is connected", Service, run => run.Services.Connected()),
        new("proxies", "refusals", "The servers refuse no proxy or agent", OperatorOrService,
            run => run.Facts.Refusals.All(run.Includes, run.IsOperator)),
        new("proxies", "proxy-sync", "Proxies have accepted their configuration", Service, run => run.Services.InSync()),
        new("proxies", "proxy-settings", "Proxies can use all their settings", Service, run => run.Services.Settings()),
        new("proxies", "proxy-versions", "Proxies run this server's version", Service,
            run => run.Services.Versions(ServerOptions.ProgramVersion)),
        new("proxies", "proxy-clocks", "The proxies' clocks agree with the servers'", Service, run => run.Services.Clocks()),
        new("proxies", "proxy-certificates", "Proxies renew their certificates", Service,
            run => run.Services.Certificates(run.LeafLifetime)),
        new("proxies", "proxy-memory", "Proxies have enough memory for their calls", Service, run => run.Services.Memory()),
        new("proxies", "redis", "Proxies that share rate limits reach Redis", Service, run => run.Services.Redis()),
    ];

    private static CheckDefinition[] Services() =>
    [
        new("services", "calls", "Calls between services succeed", Service, run => run.Calls.All()),
        new("services", "health", "Instances pass their health checks", Service, run => run.Services.Health()),
        new("services", "deployments", "No guarded version is rejected or stuck", Nothing, run => run.Facts.Deployments.All(run.Includes))
        {
            AppearsWith = new("A guarded service that the token may read", run => run.Facts.Deployments.HasGuarded(run.Includes)),
        },
        new("services", "upstreams", "Every upstream has an endpoint", Service,
            run => run.Services.Endpoints().Concat(new PeeringFindings(run.Facts).EmptyExports(run.Includes))),
        new("services", "access", "No upstream lacks an intention", Service, run => run.Services.Access()),
        new("services", "protocols", "Callers speak the protocol that their upstreams declare", Service, run => run.Services.Protocols()),
        new("services", "gateways", "Gateways are running and configured", Service, run => run.Config.Gateways()),
    ];

    private static CheckDefinition[] Config() =>
    [
        new("config", "intentions", "Intentions name registered services and have an effect", Service,
            run => run.Config.Intentions().Concat(run.Config.OpenAllowLists())),
        new("config", "config-entries", "Config entries name registered services and can apply", Service,
            run => run.Config.Entries(run.Reads)),
        new("config", "protections", "No recent write has removed a protective setting", Service,
            run => new ProtectionFindings(run.Facts, run.Access, run.Includes).Removed()),
    ];

    private static CheckDefinition[] Kubernetes() =>
    [
        new("kubernetes", "kubernetes-controller", "Each cluster's controller reports", Operator, run => run.Platforms.Controllers())
        {
            AppearsWith = new("A controller", run => run.Platforms.HasClusters),
        },
        Reported(PlatformCheck.Webhooks, "The API server reaches the webhooks"),
        Reported(PlatformCheck.Admission, "The platform admits the mesh's pods"),
        Reported(PlatformCheck.Network, "The pod network lets sidecars see Service addresses"),
        Reported(PlatformCheck.Gateways, "Every listener of a Gateway serves"),
        Reported(PlatformCheck.Resources, "No custom resource has stalled"),
        Reported(PlatformCheck.Guards, "Every guarded Deployment keeps its old pods until a verdict"),
    ];

    private static CheckDefinition Reported(string id, string description) =>
        new("kubernetes", id, description, Operator, run => run.Platforms.Reported(id))
        {
            AppearsWith = new("A controller that reports", run => run.Platforms.HasCurrentReports),
        };

    private static IEnumerable<Finding> StateSize(CheckRun run)
    {
        var (quota, server) = run.Quota;
        var findings = new QuotaFindings(run.Facts.View.Usage, run.Facts.Sees).All(quota, server);
        return findings.Select(finding => finding.About(run.Facts.Datacenter));
    }

    private static IEnumerable<Finding> Components(CheckRun run) =>
    [
        .. run.Components.OfProxies(run.Includes),
        .. run.IsOperator ? run.Components.OfServersAndAgents().Concat(run.Platforms.Reported(PlatformCheck.Components)) : [],
    ];
}
