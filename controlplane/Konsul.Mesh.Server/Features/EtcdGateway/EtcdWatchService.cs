using Grpc.Core;
using Konsul.Mesh.Etcd.Protocol;
using Konsul.Mesh.Server.Features.Audit;

namespace Konsul.Mesh.Server.Features.EtcdGateway;

/// <summary><c>etcdserverpb.Watch</c>: many watches on one stream.</summary>
internal sealed class EtcdWatchService(EtcdApi face, EtcdCaller caller, GrpcAudit? audit, CancellationToken draining) : Watch.WatchBase
{
    public override async Task Watch(IAsyncStreamReader<WatchRequest> requestStream, IServerStreamWriter<WatchResponse> responseStream, ServerCallContext context)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, draining);
        var stream = new EtcdWatchStream(AuditedAsync, responseStream, stop.Token);
        await using (stream)
        {
            try
            {
                await caller.CatchUpAsync(context);
                while (await requestStream.MoveNext(stop.Token))
                    await stream.TakeAsync(requestStream.Current);
            }
            catch (OperationCanceledException) when (draining.IsCancellationRequested)
            {
                throw EtcdErrors.Stopping();
            }
        }

        // Watches run side by side, so each looks the token up itself. A denied one does not end the stream.
        Task AuditedAsync(WatchCreateRequest request, Func<WatchResponse, Task> send, CancellationToken cancelled)
        {
            async Task RunAsync() => await face.Watcher.RunAsync(request, await caller.AdmitAsync(context), send, cancelled);
            return audit is null ? RunAsync() : audit.RecordDenialAsync(context, RunAsync);
        }
    }
}
