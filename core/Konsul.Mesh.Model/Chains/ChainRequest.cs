namespace Konsul.Mesh.Model.Chains;

/// <summary>The parameters for compiling a chain.</summary>
public sealed record ChainRequest
{
    public required string Service { get; init; }

    /// <summary>The caller's datacenter.</summary>
    public required string Datacenter { get; init; }

    /// <summary>The suffix of every SNI name.</summary>
    public string TrustDomain { get; init; } = "";

    /// <summary>Overrides the services' protocol unless empty.</summary>
    public string OverrideProtocol { get; init; } = "";

    /// <summary>Overrides the resolvers' timeout unless zero.</summary>
    public TimeSpan OverrideConnectTimeout { get; init; }

    /// <summary>Overrides the services' gateway mode unless empty.</summary>
    public string OverrideMeshGateway { get; init; } = "";

    /// <summary>Starts after the service's router, for a request that another route has sent here.</summary>
    public bool SkipsRouter { get; init; }
}
