using System.Collections.Immutable;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Model.Snapshots;

/// <summary>A sidecar's inbound mTLS listener and its app's address.</summary>
public sealed record InboundListener
{
    public required string Address { get; init; }

    public required int Port { get; init; }

    public ServiceProtocol Protocol { get; init; }

    /// <summary>An address, or the absolute path of a Unix socket, which has no port.</summary>
    public required string LocalAddress { get; init; }

    /// <summary>Null unless the app listens on a Unix socket.</summary>
    public string? SocketPath => LocalAddress.StartsWith('/') ? LocalAddress : null;

    /// <summary>0 on a Unix socket, and in a pod that serves nothing under the sidecar's own name.</summary>
    public required int LocalPort { get; init; }

    /// <summary>Null for the default.</summary>
    public RequestNormalization? Normalization { get; init; }

    /// <summary>Null if outbound connections are not captured.</summary>
    public TransparentProxyListener? Capture { get; init; }

    public Place Place { get; init; } = Place.Unknown;

    /// <summary>A line for each request; null for none.</summary>
    public AccessLogsConfig? AccessLogs { get; init; }

    /// <summary>Open connections of peers; 0 for the proxy's own bound.</summary>
    public int MaxConnections { get; init; }

    /// <summary>Time to open a connection to the app; zero for the proxy's own limit.</summary>
    public TimeSpan ConnectTimeout { get; init; }

    /// <summary>Measured from the request headers to the end of the response; zero for no limit.</summary>
    public TimeSpan RequestTimeout { get; init; }

    /// <summary>The requests that the app works on at once; 0 for no fixed limit.</summary>
    public int ConcurrencyLimit { get; init; }

    /// <summary>Whether the proxy finds such a limit when the app is overloaded.</summary>
    public bool FindsConcurrencyLimit { get; init; }

    /// <summary>The qualified names of the callers whose waiting requests go first, in that order.</summary>
    public ImmutableArray<string> CallerPriority { get; init => field = value.IsDefaultOrEmpty ? [] : value; } = [];

    /// <summary>Whether captured plaintext connections are relayed to the app's port or, in a pod, to any port.</summary>
    public bool IsPermissive { get; init; }

    /// <summary>Whether clients are made to leave, because the instance's version is rejected and other instances serve.</summary>
    public bool ShedsCalls { get; init; }

    /// <summary>Whether the instance asks for a guard, so that trials need its responses to plaintext clients too.</summary>
    public bool IsGuarded { get; init; }

    /// <summary>App paths exposed without mTLS, on separate ports.</summary>
    public ImmutableArray<ExposePath> Exposed { get; init => field = value.IsDefaultOrEmpty ? [] : value; } = [];

    /// <summary>The sidecar has its network namespace to itself and its app, and selects the app's port from <see cref="Ports"/>.</summary>
    public bool IsPod { get; init; }

    /// <summary><see cref="LocalAddress"/> is the pod's own, so peers may ask for ports that are not in <see cref="Ports"/>.</summary>
    public bool AcceptsAnyPort { get; init; }

    /// <summary>The other address of a dual-stack pod, for an app that listens on that one only; empty if there is none.</summary>
    public string SecondaryAddress { get; init; } = "";

    /// <summary>The server names that a pod accepts.</summary>
    public ImmutableArray<InboundPort> Ports { get; init => field = value.IsDefaultOrEmpty ? [] : value; } = [];
}
