namespace Konsul.Mesh.TestKit.Wan;

/// <summary>The upstreams of the service web, by their local ports.</summary>
public enum WanRoute
{
    None = 0,

    /// <summary>HTTP to api, with failover to dc1 and then dc2.</summary>
    Api = 9001,

    ApiInDc2 = 9002,

    /// <summary>TCP to db in another datacenter, with a TLS handshake for every request.</summary>
    Database = 9003,
}
