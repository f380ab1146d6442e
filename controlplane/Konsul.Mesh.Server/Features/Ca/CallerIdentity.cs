using Grpc.Core;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Discovery.Streams;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State.Acl;
using Konsul.Mesh.State.Queries;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>
/// Authorizes the caller of a gRPC method as the proxy that it names. Its identity comes from the catalog, never from the request. With
/// ACLs it needs a token that may write the service. A client certificate is no credential here: it would outlive a deleted token and
/// could renew itself forever.
/// </summary>
internal sealed class CallerIdentity(ReplicatedState state, StateGate gate, IAclResolver acl)
{
    private const string TokenKey = "x-consul-token";

    /// <summary>Raised by <see cref="Authorize"/> while ACLs are on.</summary>
    public event Action<RefusedProxy>? Refused;

    /// <summary>
    /// Like <see cref="NodeOf"/>, for a call that goes on to <see cref="Authorize"/>. A proxy that has just logged in and registered
    /// through another server must not hear from this one that its token or its instance does not exist.
    /// </summary>
    /// <exception cref="RpcException">UNAVAILABLE: this server lacks one of them, and cannot catch up.</exception>
    public async ValueTask<string> CatchUpAsync(ServerCallContext context, string proxyId, string named, string host)
    {
        try
        {
            if (state.View.Catalog.Instance(NodeOf(proxyId, named, host), proxyId) is null)
                await gate.CatchUpAsync("the service instance", context.CancellationToken);
            if (acl.Enabled && context.RequestHeaders.GetValue(TokenKey) is { Length: > 0 } secret)
                await acl.CatchUpAsync(secret, context.CancellationToken);
            return NodeOf(proxyId, named, host);
        }
        catch (ApiException e)
        {
            throw Refusal(StatusCode.Unavailable, e.Message);
        }
    }

    /// <param name="outside">The external service that a terminating gateway acts for.</param>
    /// <exception cref="RpcException">INVALID_ARGUMENT, NOT_FOUND or PERMISSION_DENIED.</exception>
    public AuthorizedCaller Authorize(ServerCallContext context, string proxyId, string node, string outside = "")
    {
        if (Names.CheckId(proxyId) is { } wrong)
            throw Refusal(StatusCode.InvalidArgument, $"proxy_id {wrong}");
        var secret = context.RequestHeaders.GetValue(TokenKey);
        try
        {
            var service = outside.Length == 0 ? ServiceOf(proxyId, node) : Outside(proxyId, node, outside);
            return WithGrpcErrors(() =>
            {
                var access = RequestAccess.Of(acl, secret);
                access.Require(AclResource.Service, AclAccess.Write, service);
                return new AuthorizedCaller(service, access);
            });
        }
        catch (RpcException e)
            when (acl.Enabled && outside.Length == 0 && e.StatusCode is StatusCode.PermissionDenied or StatusCode.NotFound)
        {
            // A gateway that is refused a linked service's certificate is connected, and reports that itself.
            var isUnregistered = e.StatusCode == StatusCode.NotFound;
            Refused?.Invoke(new RefusedProxy(context.GetHttpContext(), secret, node) { IsUnregistered = isUnregistered });
            throw;
        }
    }

    /// <summary>Reauthorizes a long-lived call. The result filters the instances sent to it.</summary>
    /// <exception cref="RpcException">
    /// PERMISSION_DENIED: the token was deleted or lost permissions, or the proxy now belongs to another service.
    /// </exception>
    public AclFilter Renew(AuthorizedCaller caller, string proxyId, string node)
    {
        if (state.View.Catalog.Instance(node, proxyId) is { } instance && ServiceOf(instance) != caller.Service)
            throw Refusal(StatusCode.PermissionDenied, $"\"{proxyId}\" is no longer registered as a proxy for \"{caller.Service}\"");
        return WithGrpcErrors(() =>
        {
            caller.Access.Renew();
            return caller.Access.Sees;
        });
    }

    /// <summary>The entry of an ingress gateway; null for every other proxy.</summary>
    public IngressGateway? IngressOf(string proxyId, string node) =>
        state.View is var view && view.Catalog.Instance(node, proxyId) is { Kind: ServiceKind.IngressGateway } gateway
            ? view.Config.Find(IngressGateway.KindWord, gateway.Name) as IngressGateway
            : null;

    /// <summary>The node to pass to the other methods. Resolve it once per call: what is authorized must be what is served.</summary>
    public string NodeOf(string proxyId, string named, string host) => ProxyNodes.Resolve(state.View, named, proxyId, state.NodeName, host);

    private string ServiceOf(string proxyId, string node)
    {
        var instance = state.View.Catalog.Instance(node, proxyId) ??
            throw Refusal(StatusCode.NotFound, $"Service instance \"{proxyId}\" is not registered on node \"{node}\"");
        return ServiceOf(instance)
            ?? throw Refusal(StatusCode.InvalidArgument, $"\"{proxyId}\" is neither a proxy nor a Connect-native service");
    }

    /// <summary>A terminating gateway may act only for the services in its config entry.</summary>
    private string Outside(string proxyId, string node, string service)
    {
        var gateway = ServiceOf(proxyId, node);
        return state.View.Catalog.Instance(node, proxyId) is { Kind: ServiceKind.TerminatingGateway }
            && GatewayLink.Of(state.View, gateway).Any(l => l.Outside is not null && l.Service == service)
                ? service
                : throw Refusal(StatusCode.PermissionDenied, $"\"{proxyId}\" is not a terminating gateway linked to that service");
    }

    private static string? ServiceOf(ServiceInstance instance) => instance switch
    {
        { Kind: ServiceKind.ConnectProxy, Proxy: { } proxy } => proxy.DestinationServiceName,
        { Kind: ServiceKind.Typical, ConnectNative: false } => null,
        _ => instance.Name,
    };

    /// <summary>Maps the HTTP API's 403 to PERMISSION_DENIED with the same message.</summary>
    private static T WithGrpcErrors<T>(Func<T> authorize)
    {
        try
        {
            return authorize();
        }
        catch (ApiException e)
        {
            throw Refusal(StatusCode.PermissionDenied, e.Message);
        }
    }

    private static RpcException Refusal(StatusCode code, string sentence) => new(new Status(code, sentence));
}
