using System.Collections.Immutable;
using Konsul.Mesh.Discovery;
using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.EndToEnd.Tests.Library;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.State;
using Konsul.Mesh.TestKit;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Settings.Tests.Harness;

/// <summary>An app with the library on one node of a <see cref="TestMesh"/>, and the discovery service that feeds it.</summary>
internal sealed class LibraryNode(string node, string service, CertFactory certs, LibraryServers servers) : IAsyncDisposable
{
    /// <summary>What the library derives from the setting SidecarFor.</summary>
    public const string ProxyId = "app-sidecar-proxy";

    /// <summary>The app's port as the library registers it. Nothing listens there.</summary>
    public const int NominalPort = 80;

    private readonly string _token = Guid.NewGuid().ToString();
    private DiscoveryService? _discovery;

    /// <summary>The metadata with which the library registers its proxy.</summary>
    public static ImmutableSortedDictionary<string, string> Meta { get; } =
        ImmutableSortedDictionary<string, string>.Empty.Add(InProcessProxy.MetaKey, InProcessProxy.AspNetCore);

    /// <summary>Null until it has started.</summary>
    public LibraryApp? App { get; private set; }

    public async Task StartAsync(StateStore store, DiscoveryOptions options, RemoteView remote, RequestDelegate handle)
    {
        _discovery = new DiscoveryService(store, options, TimeProvider.System, NullLoggerFactory.Instance, new FixedRemote(remote));
        var identity = SpiffeId.ForService(certs.TrustDomain, options.Datacenter, service);
        var settings = new Dictionary<string, string?>
        {
            ["Server"] = await servers.AdmitAsync(_token, certs, identity, _discovery),
            ["Token"] = _token,
            ["Node"] = node,
            ["SidecarFor"] = "app",
            ["InstanceId"] = node,
        };
        App = await LibraryApp.StartAsync(settings, handle);
        await App.WaitUntilJoinedAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await (App?.DisposeAsync() ?? default);
        servers.Remove(_token);
        await (_discovery?.DisposeAsync() ?? default);
    }

    private sealed class FixedRemote(RemoteView view) : IRemoteServices, IDisposable
    {
        public RemoteView View => view;

        public IDisposable Follow(IReadOnlySet<RemoteService> services) => this;

        public void Dispose()
        {
        }
    }
}
