using System.Net;
using Konsul.Mesh.Model.Traffic;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;

/// <summary>
/// The policy of one direction, for both data paths. A front end calls <see cref="Resolve"/> and then <see cref="ProcessAsync"/>. In
/// between, the fast path may leave the request to Kestrel; after that, a request never changes path.
/// </summary>
internal abstract class RequestPipeline(ForwardingServices services)
{
    public ForwardingServices Services => services;

    /// <summary>Has no side effects.</summary>
    public abstract RequestDestination Resolve(ProxyRequest request);

    /// <summary>Has no side effects, except that it may draw the request's <see cref="ProxyRequest.MirrorSample"/>.</summary>
    /// <returns>Null when the fast path supports every stage that may apply to the request.</returns>
    public abstract FallbackReason? NeedsGeneralPath(ProxyRequest request);

    /// <returns>The reply for the front end to send; null when the client has its response or is gone.</returns>
    public PooledTask<LocalReply?> ProcessAsync(ProxyRequest request) =>
        services.Options.Buffers.Pressure == Pressure.None ? RunAsync(request) : RunUnlessHeavyAsync(request);

    /// <summary>Runs the stages in order. One that rejects the request returns its reply.</summary>
    public abstract PooledTask<LocalReply?> RunAsync(ProxyRequest request);

    /// <summary>Applies an ingress service's edits, which every response for its hosts gets, once.</summary>
    public static void AddResponseHeaders(ProxyRequest request)
    {
        if (request.Destination.Ingress?.ResponseHeaders is { } edits)
        {
            request.EditResponse(edits.For(request));
        }
    }

    /// <summary>For a request that ends before the stage that calls <see cref="AddResponseHeaders"/>.</summary>
    public static LocalReply Reject(ProxyRequest request, LocalReply reply)
    {
        AddResponseHeaders(request);
        return reply;
    }

    /// <summary>A peer is known by its recorders, which all connections of its identity share, and an ingress client by network.</summary>
    private static object ClientOf(ConnectionState connection) => connection switch
    {
        { Traffic: { } caller } => caller,
        { Listener.Model.Ingress: not null, Remote: IPEndPoint remote } => ClientNetwork.Of(remote.Address),
        _ => ClientKey.LocalApp,
    };

    private async PooledTask<LocalReply?> RunUnlessHeavyAsync(ProxyRequest request)
    {
        var buffers = services.Options.Buffers;
        if (buffers.Calls.TryOpen(ClientOf(request.Connection), request.Destination.Cluster) is not { } call)
        {
            return Reject(request, LocalReply.Overloaded(request, request.BodyLength != 0, buffers));
        }

        try
        {
            return await RunAsync(request);
        }
        finally
        {
            if (request.TunnelClaims is { } tunnel)
            {
                tunnel.KeepCall(call);
            }
            else
            {
                call.Dispose();
            }
        }
    }
}
