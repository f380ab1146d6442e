using System.Net;

namespace Konsul.Mesh.Proxy.Core.Listeners;

/// <summary>What a listener knows of a connection before it serves it. Connections with equal keys are one flow.</summary>
internal readonly record struct FlowKey
{
    /// <summary>Stands for the local app among the clients of the admission queue.</summary>
    public static object LocalApp { get; } = new();

    /// <summary>Null for the local app.</summary>
    public IPAddress? Client { get; init; }

    /// <summary>Where a captured connection was meant to go.</summary>
    public IPEndPoint? Destination { get; init; }

    /// <summary>That of its first request, such as <c>GET /orders/{id}</c>; null unless it has begun with plaintext HTTP.</summary>
    public string? Route { get; init; }

    public bool IsHttp1 { get; init; }
}
