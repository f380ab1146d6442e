using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.ServiceDiscovery;

namespace Konsul.Mesh.Client;

/// <summary>
/// Shares one watch per service. The framework disposes a provider after seconds without a request, so a watch that knows endpoints
/// outlives its providers; otherwise a quiet client would forget them during an outage.
/// </summary>
internal sealed class EndpointProviderFactory(HttpApi api, Func<string, LookupOptions?>? lookup, ILogger log)
    : IServiceEndpointProviderFactory, IDisposable
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, (ServiceWatch Watch, int Users)> _watches = [];

    public bool TryCreateProvider(ServiceEndpointQuery query, [NotNullWhen(true)] out IServiceEndpointProvider? provider)
    {
        provider = null;
        var name = query.ServiceName;
        if (query.EndpointName is not null || name is "" or "localhost" || name.AsSpan().ContainsAny('.', ':'))
            return false;
        var service = new ServiceQuery(name, lookup?.Invoke(name));
        lock (_lock)
        {
            var (watch, users) = _watches.TryGetValue(name, out var shared) ? shared : (new ServiceWatch(api, service, log), 0);
            _watches[name] = (watch, users + 1);
            provider = new Provider(this, name, watch);
            return true;
        }
    }

    public void Dispose()
    {
        lock (_lock)
        {
            foreach (var (watch, _) in _watches.Values)
                watch.Dispose();
            _watches.Clear();
        }
    }

    private void Release(string name)
    {
        lock (_lock)
        {
            if (!_watches.Remove(name, out var shared))
                return;
            if (shared.Users > 1 || shared.Watch.HasEndpoints)
                _watches[name] = (shared.Watch, shared.Users - 1);
            else
                shared.Watch.Dispose();
        }
    }

    private sealed class Provider(EndpointProviderFactory factory, string name, ServiceWatch watch) : IServiceEndpointProvider
    {
        private int _isDisposed;

        public ValueTask PopulateAsync(IServiceEndpointBuilder endpoints, CancellationToken cancellationToken) =>
            watch.PopulateAsync(endpoints, cancellationToken);

        public ValueTask DisposeAsync()
        {
            if (Interlocked.Exchange(ref _isDisposed, 1) == 0)
                factory.Release(name);
            return ValueTask.CompletedTask;
        }

        public override string ToString() => "Konsul";
    }
}
