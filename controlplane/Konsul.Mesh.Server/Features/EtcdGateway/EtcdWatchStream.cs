using System.Collections.Concurrent;
using Grpc.Core;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Etcd.Protocol;

namespace Konsul.Mesh.Server.Features.EtcdGateway;

/// <summary>The watches of one client, told apart by their ids.</summary>
/// <param name="run">Runs one watch.</param>
internal sealed class EtcdWatchStream(
    Func<WatchCreateRequest, Func<WatchResponse, Task>, CancellationToken, Task> run, IServerStreamWriter<WatchResponse> responses,
    CancellationToken stop) : IAsyncDisposable
{
    private const int MaxWatches = 4096;
    private readonly ConcurrentDictionary<long, OpenWatch> _open = new();
    private readonly SemaphoreSlim _turn = new(1);
    private readonly CancellationTokenSource _ended = CancellationTokenSource.CreateLinkedTokenSource(stop);
    private long _lastId = -1;

    /// <summary>The client has received everything up to this revision.</summary>
    private ResponseHeader _latest = new();

    private sealed record OpenWatch(CancellationTokenSource Stop, Task Work);

    public async Task TakeAsync(WatchRequest request)
    {
        switch (request.RequestUnionCase)
        {
            case WatchRequest.RequestUnionOneofCase.CreateRequest:
                await CreateAsync(request.CreateRequest);
                break;
            case WatchRequest.RequestUnionOneofCase.CancelRequest when _open.TryRemove(request.CancelRequest.WatchId, out var watch):
                await EndAsync(watch);
                await SendAsync(new WatchResponse { Header = _latest, WatchId = request.CancelRequest.WatchId, Canceled = true });
                break;
            case WatchRequest.RequestUnionOneofCase.ProgressRequest:
                await SendAsync(new WatchResponse { Header = _latest, WatchId = -1 });
                break;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _ended.CancelAsync();
        foreach (var id in _open.Keys)
        {
            if (_open.TryRemove(id, out var watch))
                await EndAsync(watch);
        }

        _ended.Dispose();
        _turn.Dispose();
    }

    private async Task CreateAsync(WatchCreateRequest request)
    {
        if (request.WatchId == 0)
            request.WatchId = NextId();
        else if (_open.ContainsKey(request.WatchId))
        {
            await RefuseAsync("mvcc: duplicate watch ID provided on the WatchStream");
            return;
        }

        if (_open.Count >= MaxWatches)
        {
            await RefuseAsync($"too many watches on this stream (limit {MaxWatches})");
            return;
        }

        var own = CancellationTokenSource.CreateLinkedTokenSource(_ended.Token);
        _open[request.WatchId] = new OpenWatch(own, RunAsync(request, own.Token));
    }

    private long NextId()
    {
        do
            _lastId++;
        while (_open.ContainsKey(_lastId));
        return _lastId;
    }

    private async Task RunAsync(WatchCreateRequest request, CancellationToken cancelled)
    {
        // The caller registers it first.
        await Task.Yield();
        try
        {
            await run(request, SendAsync, cancelled);
        }
        catch (Exception) when (cancelled.IsCancellationRequested)
        {
            // The code that canceled the watch has removed it.
            return;
        }
        catch (Exception e) when (e is RpcException or ApiException)
        {
            await RefuseAsync((e as RpcException ?? EtcdErrors.Of((ApiException)e)).Status.Detail);
        }

        if (_open.TryRemove(request.WatchId, out var watch))
            watch.Stop.Dispose();
    }

    /// <summary>etcd rejects a watch with a response that is both created and canceled.</summary>
    private Task RefuseAsync(string reason) =>
        SendAsync(new WatchResponse { Header = _latest, WatchId = -1, Created = true, Canceled = true, CancelReason = reason });

    private static async Task EndAsync(OpenWatch watch)
    {
        await watch.Stop.CancelAsync();
        await watch.Work;
        watch.Stop.Dispose();
    }

    private async Task SendAsync(WatchResponse response)
    {
        await _turn.WaitAsync(_ended.Token);
        try
        {
            await responses.WriteAsync(response, _ended.Token);
            _latest = response.Header;
        }
        finally
        {
            _turn.Release();
        }
    }
}
