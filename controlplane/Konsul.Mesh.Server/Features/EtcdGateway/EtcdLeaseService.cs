using Grpc.Core;
using Konsul.Mesh.Etcd.Protocol;

namespace Konsul.Mesh.Server.Features.EtcdGateway;

/// <summary><c>etcdserverpb.Lease</c>.</summary>
internal sealed class EtcdLeaseService(EtcdApi face, EtcdCaller caller, CancellationToken draining) : Lease.LeaseBase
{
    public override Task<LeaseGrantResponse> LeaseGrant(LeaseGrantRequest request, ServerCallContext context) =>
        caller.RunAsync(face.Leases.GrantAsync, request, context);

    public override Task<LeaseRevokeResponse> LeaseRevoke(LeaseRevokeRequest request, ServerCallContext context) =>
        caller.RunAsync(face.Leases.RevokeAsync, request, context);

    public override Task<LeaseTimeToLiveResponse> LeaseTimeToLive(LeaseTimeToLiveRequest request, ServerCallContext context) =>
        caller.RunAsync(face.Leases.TimeToLiveAsync, request, context);

    public override Task<LeaseLeasesResponse> LeaseLeases(LeaseLeasesRequest request, ServerCallContext context) =>
        caller.RunAsync(face.Leases.ListAsync, request, context);

    public override async Task LeaseKeepAlive(
        IAsyncStreamReader<LeaseKeepAliveRequest> requestStream, IServerStreamWriter<LeaseKeepAliveResponse> responseStream, ServerCallContext context)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, draining);
        try
        {
            while (await requestStream.MoveNext(stop.Token))
                await responseStream.WriteAsync(await caller.RunAsync(face.Leases.KeepAliveAsync, requestStream.Current, context), stop.Token);
        }
        catch (OperationCanceledException) when (draining.IsCancellationRequested)
        {
            throw EtcdErrors.Stopping();
        }
    }
}
