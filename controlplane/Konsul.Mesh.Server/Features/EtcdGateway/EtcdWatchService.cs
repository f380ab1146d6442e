using Grpc.Core;
using Konsul.Mesh.Etcd.Protocol;

namespace Konsul.Mesh.Server.Features.EtcdGateway;

/// <summary><c>etcdserverpb.Watch</c>: many watches on one stream.</summary>
internal sealed class EtcdWatchService(EtcdApi face, EtcdCaller caller, CancellationToken draining) : Watch.WatchBase
{
    public override async Task Watch(IAsyncStreamReader<WatchRequest> requestStream, IServerStreamWriter<WatchResponse> responseStream, ServerCallContext context)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, draining);
        var stream = new EtcdWatchStream(face.Watcher, () => caller.Admit(context), responseStream, stop.Token);
        await using (stream.ConfigureAwait(false))
        {
            try
            {
                while (await requestStream.MoveNext(stop.Token).ConfigureAwait(false))
                    await stream.TakeAsync(requestStream.Current).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (draining.IsCancellationRequested)
            {
                throw EtcdErrors.Stopping();
            }
        }
    }
}
