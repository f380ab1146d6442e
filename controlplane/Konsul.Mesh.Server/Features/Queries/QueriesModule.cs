using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Dns;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Features.Federation;

namespace Konsul.Mesh.Server.Features.Queries;

/// <summary>Prepared queries and DNS.</summary>
internal sealed class QueriesModule(ServerContext server, ApiSettings api, DatacenterLinks links)
{
    private volatile bool _caughtUp;

    /// <summary>Null while DNS is off.</summary>
    public DnsServer? Dns { get; private set; }

    private bool CanAnswer => _caughtUp && !AwaitsFirstAcls;

    /// <summary>A new secondary that denies by default would hide every name, until the primary's tokens and policies are here.</summary>
    private bool AwaitsFirstAcls =>
        !server.Acl.AllowsByDefault && links.PrimaryName is not null && server.State.View.Acl.Tokens.All(t => t.Id == AclToken.AnonymousId);

    public void Map() => server.Map(new PreparedQueryEndpoints(
        server.State, server.Queries, server.Acl, api, new RemoteQueries(links, server), server.Parts.Random));

    public void Listen()
    {
        if (server.Settings.Dns is not { } options)
            return;
        var (time, random, store) = (server.Time, server.Parts.Random, server.State.Store);
        var sources = new DnsQuerySources(server.Identity, server.Acl, api.Tokens, links, new RemoteQueries(links, server), random);
        try
        {
            Dns = server.Own(DnsServer.Start(
                options, () => CanAnswer ? store.View : null, sources, server.Parts.Mesh.Dns, random, time, server.Logger<DnsServer>()));
        }
        catch (System.Net.Sockets.SocketException e)
        {
            throw new StartupException(ExitCode.Unavailable, $"cannot listen for DNS on {options.Listen}: {e.Message.TrimEnd('.')}", e);
        }
    }

    /// <summary>DNS gets no view until the server has caught up, so that it never returns a false NXDOMAIN.</summary>
    public void Start() => _caughtUp = true;
}
