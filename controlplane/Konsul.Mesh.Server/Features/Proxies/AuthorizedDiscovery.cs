using Grpc.Core;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Discovery;
using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Discovery.Streams;
using Konsul.Mesh.Server.Features.Ca;
using Konsul.Mesh.Server.Features.Diagnostics.Refusals;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Proxies;

/// <summary>
/// Authorizes the discovery stream in the same way as signing. With ACLs on, a proxy receives only the instances that its token may
/// read, and the stream ends when the token is no longer valid.
/// </summary>
internal sealed class AuthorizedDiscovery(DiscoveryService inner, CallerIdentity callers, IAclResolver acl, OutdatedClients outdated)
    : Wire.V1.Discovery.DiscoveryBase
{
    public override async Task StreamDeltas(
        IAsyncStreamReader<DeltaRequest> requestStream, IServerStreamWriter<DeltaResponse> responseStream, ServerCallContext context)
    {
        if (!await requestStream.MoveNext(context.CancellationToken))
            return;
        var first = requestStream.Current;
        first.Node ??= new ProxyNode();
        var proxy = first.Node.ProxyId;
        if (!acl.Enabled)
        {
            outdated.RequireSupported(first.Node, callers.NodeOf(proxy, first.Node.Node, first.Node.Host), context.GetHttpContext());
            await inner.StreamDeltas(new Replayed(first, requestStream), responseStream, context);
            return;
        }

        var node = await callers.CatchUpAsync(context, proxy, first.Node.Node, first.Node.Host);
        first.Node.Node = node;
        var caller = callers.Authorize(context, proxy, node);
        outdated.RequireSupported(first.Node, node, context.GetHttpContext());
        (AclCaller Token, ReadAccess? Reads)? known = null;
        var visibility = new EndpointVisibility(caller.Access.Topics, CurrentAccess)
        {
            TokenAccessor = caller.Access.Caller.AccessorId,
            ReadsEntry = (kind, name) => ConfigPermissions.Sees(caller.Access, kind, name),
        };
        await inner.ServeAsync(new Replayed(first, requestStream), responseStream, context, visibility);

        // Reuse the object while the token's rules are unchanged, because another one triggers a translation.
        ReadAccess? CurrentAccess()
        {
            var sees = callers.Renew(caller, proxy, node);
            if (!ReferenceEquals(known?.Token, caller.Access.Caller))
                known = (caller.Access.Caller, sees.WholeCatalog ? null : Reads(caller.Access));
            return known!.Value.Reads;
        }
    }

    /// <summary>A proxy is visible only if its destination service is.</summary>
    private static ReadAccess Reads(RequestAccess access) => new(
        ns => access.Sees.WholeNamespace(ns),
        service => access.Sees.Service(service),
        instance => access.Sees.Instance(instance) && (instance.Proxy is null || access.Sees.Service(instance.Proxy.DestinationServiceName)));

    /// <summary>Replays the first request, which was read for authorization, then the rest.</summary>
    private sealed class Replayed(DeltaRequest first, IAsyncStreamReader<DeltaRequest> rest) : IAsyncStreamReader<DeltaRequest>
    {
        private int _reads;

        public DeltaRequest Current => _reads <= 1 ? first : rest.Current;

        public Task<bool> MoveNext(CancellationToken cancellationToken) =>
            Interlocked.Increment(ref _reads) == 1 ? Task.FromResult(true) : rest.MoveNext(cancellationToken);
    }
}
