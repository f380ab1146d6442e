using System.Collections.Immutable;
using System.Globalization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Events;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>
/// Watches the remote services that proxies use, with one blocking query each. The last result is kept while a datacenter is unreachable.
/// An unused service is dropped within one wait period.
/// </summary>
internal sealed class RemoteServices(DatacenterDirectory directory, DatacenterClient client, StateStore store, TimeProvider time, ILogger log) : IRemoteServices, IAsyncDisposable
{
    public const string Path = "/v1/internal/federation/endpoints/";
    private static readonly TimeSpan Wait = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly Dictionary<RemoteService, Following> _followed = [];
    private volatile ImmutableDictionary<RemoteService, ImmutableArray<Endpoint>> _known = ImmutableDictionary<RemoteService, ImmutableArray<Endpoint>>.Empty;

    private sealed class Following
    {
        public int Proxies { get; set; }

        public Task Loop { get; set; } = Task.CompletedTask;
    }

    public RemoteView View => new() { Datacenters = [.. directory.Others.Select(d => d.Name)], Services = _known };

    public IDisposable Follow(IReadOnlySet<RemoteService> services)
    {
        lock (_lock)
        {
            foreach (var service in services)
            {
                if (!_followed.TryGetValue(service, out var following))
                {
                    _followed[service] = following = new Following();
                    following.Loop = Task.Run(() => RunAsync(service, following));
                }

                following.Proxies++;
            }
        }

        return new Lease(this, services);
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        List<Task> loops;
        lock (_lock)
        {
            loops = [.. _followed.Values.Select(f => f.Loop)];
        }

        await Task.WhenAll(loops);
        _stopping.Dispose();
    }

    private async Task RunAsync(RemoteService service, Following following)
    {
        var index = 0UL;
        if (service.Service.Length == 0 && FederationJson.Datacenters.Read(store.View, service.Datacenter)?.Gateways is { } stored)
            Publish(service, [.. stored.Select(g => new Endpoint(g, Endpoint.Split(g).Address, Endpoint.Split(g).Port, 1))]);
        while (IsWanted(service, following))
        {
            try
            {
                index = await QueryAsync(service, index);
            }
            catch (Exception e) when (e is ApiException or HttpRequestException or IOException or InvalidDataException or OperationCanceledException)
            {
                log.LogDebug(
                    "Failed to watch service {Service} in datacenter {Datacenter}: {Reason}",
                    service.Service, service.Datacenter, e.Message);
                index = 0;
                await Task.Delay(RetryAfter, time, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    private bool IsWanted(RemoteService service, Following following)
    {
        lock (_lock)
        {
            if (following.Proxies > 0 || _stopping.IsCancellationRequested)
                return !_stopping.IsCancellationRequested;
            _followed.Remove(service);
            _known = _known.Remove(service);
            return false;
        }
    }

    /// <returns>The response's index.</returns>
    private async Task<ulong> QueryAsync(RemoteService service, ulong index)
    {
        var passing = service.Subset.OnlyPassing ? "&passing" : "";
        var filter = Uri.EscapeDataString(service.Subset.Filter);
        var target = string.Create(
            CultureInfo.InvariantCulture, $"{Path}{Uri.EscapeDataString(service.Service)}?index={index}{passing}&filter={filter}");
        using var answer = await client.PollAsync(service.Datacenter, target, Wait, _stopping.Token);
        Publish(service, ServiceExporter.Decode(service, await DatacenterClient.ReadAsync(answer, _stopping.Token)));
        return DatacenterClient.IndexOf(answer);
    }

    private void Publish(RemoteService service, ImmutableArray<Endpoint> endpoints)
    {
        bool isNews;
        lock (_lock)
        {
            isNews = !_known.TryGetValue(service, out var known) || !known.SequenceEqual(endpoints);
            if (isNews)
                _known = _known.SetItem(service, endpoints);
        }

        if (isNews)
            store.Touch(Topic.Remote(service.Datacenter, service.Service));
    }

    private void Release(IReadOnlySet<RemoteService> services)
    {
        lock (_lock)
        {
            foreach (var service in services)
                _followed[service].Proxies--;
        }
    }

    private sealed class Lease(RemoteServices owner, IReadOnlySet<RemoteService> services) : IDisposable
    {
        public void Dispose() => owner.Release(services);
    }
}
