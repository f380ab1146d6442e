using System.Collections.Immutable;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.Discovery.Tests.Remote;

/// <summary>Another datacenter as a test says it is.</summary>
internal sealed class FakeRemoteServices(TestMesh mesh) : IRemoteServices
{
    private readonly Lock _lock = new();
    private readonly List<RemoteService> _followed = [];

    public RemoteView View { get; private set; } = RemoteView.Empty;

    public ImmutableArray<RemoteService> Followed
    {
        get
        {
            lock (_lock)
            {
                return [.. _followed];
            }
        }
    }

    public void Say(string datacenter, string service, params Endpoint[] endpoints)
    {
        View = View with
        {
            Datacenters = [.. View.Datacenters.Append(datacenter).Distinct()],
            Services = View.Services.SetItem(new RemoteService(datacenter, service, new ServiceSubset()), [.. endpoints]),
        };
        mesh.Store.Touch(Topic.Remote(datacenter, service));
    }

    public IDisposable Follow(IReadOnlySet<RemoteService> services)
    {
        lock (_lock)
        {
            _followed.AddRange(services);
        }

        return new Lease(this, services);
    }

    private void Release(IReadOnlySet<RemoteService> services)
    {
        lock (_lock)
        {
            foreach (var service in services)
            {
                _followed.Remove(service);
            }
        }
    }

    private sealed class Lease(FakeRemoteServices owner, IReadOnlySet<RemoteService> services) : IDisposable
    {
        public void Dispose() => owner.Release(services);
    }
}
