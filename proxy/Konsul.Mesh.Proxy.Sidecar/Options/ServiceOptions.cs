using System.Collections.Immutable;
using Konsul.Mesh.Model;

namespace Konsul.Mesh.Proxy.Sidecar.Options;

/// <summary>The service that a sidecar registers by itself.</summary>
/// <param name="Name">Qualified.</param>
/// <param name="Id">Within the namespace. Null: made of name, address and port once the address is known.</param>
/// <param name="Address">The advertised address; null to detect it.</param>
/// <param name="Protocol">auto, tcp, http, http2 or grpc.</param>
internal sealed record ServiceOptions(
    string Name, string? Id, int Port, string? Address, string Protocol, ImmutableArray<UpstreamOption> Upstreams)
{
    public string Namespace => QualifiedName.NamespaceOf(Name);

    public string BareName => QualifiedName.NameOf(Name);

    public string? QualifiedId => Id is null ? null : QualifiedName.Of(Namespace, Id);

    /// <summary>The app's Unix socket. With one, <see cref="Port"/> is only for the catalog, and may be 0.</summary>
    public string? SocketPath { get; init; }

    /// <summary>The app listens nowhere, like a worker that reads a queue.</summary>
    public bool IsCallerOnly { get; init; }

    public ImmutableArray<string> Tags { get; init; } = [];

    /// <summary>For the app's record and its sidecar's.</summary>
    public ImmutableDictionary<string, string> Meta { get; init; } = ImmutableDictionary<string, string>.Empty;

    /// <summary>Null if only the app's port is probed.</summary>
    public HttpCheckOptions? HttpCheck { get; init; }

    /// <summary>Set if the registered service is this gateway instead of an app.</summary>
    public GatewayOptions? Gateway { get; init; }

    /// <summary>The app speaks mTLS itself. Its port is 0 if it only calls others.</summary>
    public bool IsProxyless { get; init; }

    /// <summary>The app runs the engine in its own process. It has no port of its own, so <see cref="Port"/> is only nominal.</summary>
    public bool IsInProcess { get; init; }
}
