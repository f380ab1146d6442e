using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Ca;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Server.Authorization;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Autopilot;
using Konsul.Mesh.Server.Features.Database;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;
using Konsul.Mesh.Server.Features.Federation;
using Konsul.Mesh.Server.Features.Login;
using Konsul.Mesh.Server.Features.Traffic;

namespace Konsul.Mesh.Server.Features.Diagnostics;

/// <summary>What the rows of <see cref="CheckTable"/> look at, for one request. Not thread-safe.</summary>
/// <param name="traffic">The last ten minutes.</param>
internal sealed class CheckRun(MeshFacts facts, ApiContext context, TrafficSnapshot traffic)
{
    private readonly bool _isScoped = context.Query.Has("ns") || context.Http.Request.Headers.ContainsKey("X-Consul-Namespace");

    public MeshFacts Facts => facts;

    public RequestAccess Access => context.Access;

    /// <summary>The smallest quota of any server, and that server.</summary>
    public required (long Bytes, string Server) Quota { get; init; }

    public required SecuritySettings Security { get; init; }

    public required CaSettings Ca { get; init; }

    public required DatacenterLinks Links { get; init; }

    /// <summary>Null without a leader.</summary>
    public ClusterHealth? Servers { get; set; }

    public ClusterChecks Cluster { get; } = new(facts);

    public ComponentChecks Components { get; } = new(facts);

    public ServiceChecks Services => field ??= new(facts, Includes);

    public ConfigChecks Config => field ??= new(facts, Includes);

    public CallChecks Calls => field ??= new(facts, traffic, Includes);

    public PlatformChecks Platforms => field ??= new(StoredPlatformReport.All(facts.View), facts.Now, IncludesNamespace);

    /// <summary>Null if there are no auth methods, or the token may not read them.</summary>
    public List<Finding>? AuthMethods { get; private set; }

    /// <summary>Null if there are no database connections, or the token may not read them.</summary>
    public List<Finding>? Databases { get; private set; }

    /// <summary>Null unless the token may list a lease.</summary>
    public List<Finding>? Leases => LeaseFindings.Of(facts, role => Access.Allows(AclResource.Database, AclAccess.Write, role));

    public bool IsOperator => Reads(AclResource.Operator);

    public bool ReadsAService =>
        context.Sees.WholeCatalog || facts.View.Catalog.ServiceNames.Any(service => service != Names.ServerService && Includes(service));

    /// <summary>No leaf outlasts the active root.</summary>
    public TimeSpan LeafLifetime
    {
        get
        {
            var configured = Ca.With(facts.View.Ca?.Config).LeafTtl;
            if (facts.View.Ca is not { } authority)
                return configured;
            var root = RootDescription.FromDer(authority.Active.Certificate.Span);
            var rootLifetime = root.NotAfter - root.NotBefore;
            return rootLifetime < configured ? rootLifetime : configured;
        }
    }

    public bool Reads(AclResource resource) => Access.Allows(resource, AclAccess.Read, "");

    public bool Reads(ConfigEntry entry) => ConfigPermissions.Sees(Access, entry);

    /// <summary>Whether a service is to be checked.</summary>
    public bool Includes(string service) =>
        (!_isScoped || context.Includes(QualifiedName.NamespaceOf(service))) && context.Sees.Service(service);

    /// <summary>Asks the services outside the mesh that the servers depend on, all at once.</summary>
    public Task ProbeAsync(ProviderHealth providers, DatabaseProbe databases)
    {
        return Task.WhenAll(ProbeProvidersAsync(), ProbeDatabasesAsync());

        async Task ProbeProvidersAsync()
        {
            if (Reads(AclResource.Acl) && facts.View.Acl.AuthMethods.Any())
                AuthMethods = await new AuthMethodChecks(facts, providers).AllAsync(context.Aborted);
        }

        async Task ProbeDatabasesAsync()
        {
            var readsConnections = Access.Caller.Authorizer.AllowsPrefix(AclResource.Database, AclAccess.Write, "");
            if (readsConnections && DatabaseStore.Connections.Ids(facts.View).Any())
                Databases = await DatabaseFindings.OfAsync(facts, databases, context.Aborted);
        }
    }

    private bool IncludesNamespace(string ns) => (!_isScoped || context.Includes(ns)) && context.Sees.Note(context.Sees.WholeNamespace(ns));
}
