namespace Konsul.Mesh.Contracts.Routes;

/// <summary>The headers by which a response says that ACLs have shaped it.</summary>
public static class FilterHeaders
{
    /// <summary>Something was left out. As in Consul, a request without a token is not told.</summary>
    public const string Filtered = "X-Consul-Results-Filtered-By-ACLs";

    /// <summary>A request without a token has listed keys under a prefix that it may not read whole, whether or not any exist.</summary>
    public const string MayBeFiltered = "X-Konsul-Results-May-Be-Filtered";
}
