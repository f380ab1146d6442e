using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.ServiceDiscovery;

namespace Konsul.Mesh.Client;

/// <summary>Keeps the last known endpoints of one service up to date.</summary>
internal sealed class ServiceWatch : IDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _firstAttempt = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile Snapshot _current = new([], null);

    public ServiceWatch(HttpApi api, ServiceQuery query, ILogger log)
    {
        var stop = _stop.Token;
        using (ExecutionContext.SuppressFlow())
            _ = Task.Run(() => WatchAsync(api, query, log, stop), CancellationToken.None);
    }

    public bool HasEndpoints => _current.Endpoints.Count > 0;

    public async ValueTask PopulateAsync(IServiceEndpointBuilder builder, CancellationToken cancellation)
    {
        await _firstAttempt.Task.WaitAsync(cancellation).ConfigureAwait(false);
        var current = _current;
        if (current.Failure is { } failure)
            throw new KonsulException(failure.Message, failure.StatusCode, failure);
        builder.AddChangeToken(current.Replaced);
        foreach (var endpoint in current.Endpoints)
            builder.Endpoints.Add(ServiceEndpoint.Create(endpoint));
    }

    public void Dispose()
    {
        _stop.Cancel();
        _stop.Dispose();
    }

    private static EndPoint EndpointOf(ServiceInstance instance) => IPAddress.TryParse(instance.Address, out var ip)
        ? new IPEndPoint(ip, instance.Port)
        : new DnsEndPoint(instance.Address, instance.Port);

    private async Task WatchAsync(HttpApi api, ServiceQuery query, ILogger log, CancellationToken stop)
    {
        var changes = new BlockingQuery(api, query.Request, query.Span);
        var backoff = new Backoff(api.Time, log, $"Watching the service {query.Name}");
        List<ServiceInstance>? known = null;
        try
        {
            while (true)
            {
                try
                {
                    known = query.Read(await changes.NextAsync(stop).ConfigureAwait(false), known ?? []);
                    Publish([.. known.Where(i => i is { Port: > 0 and <= IPEndPoint.MaxPort, Address.Length: > 0 }).Select(EndpointOf)]);
                    backoff.Reset();
                }
                catch (KonsulException e)
                {
                    if (known is null)
                        Publish([], e);
                    await backoff.PauseAsync(e, stop).ConfigureAwait(false);
                }
            }
        }
        catch (Exception e)
        {
            if (e is not (OperationCanceledException or ObjectDisposedException))
                log.LogError(e, "The watch of the service {Service} has ended", query.Name);
            _firstAttempt.TrySetException(e);
        }
    }

    private void Publish(List<EndPoint> endpoints, KonsulException? failure = null)
    {
        var previous = _current;
        if (failure != previous.Failure || !endpoints.SequenceEqual(previous.Endpoints))
        {
            _current = new Snapshot(endpoints, failure);
            previous.Replaced.OnReload();
        }

        _firstAttempt.TrySetResult();
    }

    private sealed record Snapshot(List<EndPoint> Endpoints, KonsulException? Failure)
    {
        public ConfigurationReloadToken Replaced { get; } = new();
    }
}
