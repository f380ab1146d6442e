using System.Net;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.NodeAgents;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Features.Ca;
using Konsul.Mesh.Wire.V1;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Server.Features.Diagnostics.Refusals;

/// <summary>Picks the requests of proxies and agents out of all refused ones, and works out what is proven about the sender.</summary>
/// <param name="datacenter">This server's.</param>
internal sealed class RefusalRecorder(RecentRefusals refusals, IAclResolver acl, ServerCertificate certificate, string datacenter)
{
    public static string TextOf(IPAddress? address) => $"{(address is { IsIPv4MappedToIPv6: true } ? address.MapToIPv4() : address)}";

    public void OnApiError(ApiContext context, ApiException error)
    {
        var headers = context.Http.Request.Headers;
        if (context.Route.Pattern == AgentProtocol.SyncPath && error.Status is 403 or 409)
            OnAgentRefused(context.Http, PresentedToken.Of(context), ValidOrEmpty(context.AgentNode), isNameTaken: error.Status == 409);
        else if (error.Status == 403 && headers.ContainsKey(RegistrationVersion.Header))
            OnProxyRefused(new RefusedProxy(context.Http, PresentedToken.Of(context), $"{headers[RegistrationVersion.NodeHeader]}"));
    }

    public void OnProxyRefused(RefusedProxy proxy)
    {
        var caller = acl.Find(proxy.Secret);
        var presented = proxy.Http.Connection.ClientCertificate;
        var identity = presented is not null && certificate.Verify(presented) is { Accepted: true } verified ? verified.Id : null;
        var service = identity?.Datacenter == datacenter ? identity.QualifiedService ?? "" : "";

        // A proxy that is not registered may only be ahead of its registration, unless its token is why.
        var isTokenFine = service.Length == 0 || caller?.Authorizer.Allows(AclResource.Service, AclAccess.Write, service) == true;
        if (proxy.IsUnregistered && caller is not null && isTokenFine)
            return;
        Add(new RefusedClient { Service = service, Node = ValidOrEmpty(proxy.Node) }, proxy.Http, caller, member: service);
    }

    public void OnCertificateRefused(EndPoint? remote)
    {
        var address = TextOf((remote as IPEndPoint)?.Address);
        refusals.Add(new RefusedClient { Address = address, Reason = RefusalReason.UntrustedCertificate }, address);
    }

    private static string ValidOrEmpty(string? name) => name is not null && Names.CheckName(name) is null ? name : "";

    private void OnAgentRefused(HttpContext http, string? secret, string node, bool isNameTaken)
    {
        var known = acl.FindNode(node);
        var isAtItsAddress = AgentNodes.Is(known) && known.Address == TextOf(http.Connection.RemoteIpAddress);
        var client = new RefusedClient { IsAgent = true, Node = node, Reason = isNameTaken ? RefusalReason.NameTaken : default };
        Add(client, http, acl.Find(secret), member: isAtItsAddress && !isNameTaken ? node : "");
    }

    /// <param name="member">The service or node that it has proven to be; may be empty.</param>
    private void Add(RefusedClient client, HttpContext http, AclCaller? caller, string member)
    {
        client.Address = TextOf(http.Connection.RemoteIpAddress);
        client.Reason = client.Reason != default ? client.Reason
            : caller is null ? RefusalReason.UnknownToken
            : caller.IsAnonymous ? RefusalReason.NoToken
            : RefusalReason.LacksPermission;
        (client.Proof, var owner) = member.Length > 0 ? (RefusalProof.Member, member)
            : caller is { IsAnonymous: false } || !acl.Enabled ? (RefusalProof.Token, caller!.AccessorId)
            : (RefusalProof.None, client.Address);
        refusals.Add(client, owner);
    }
}
