using Konsul.Mesh.Api.Errors;

namespace Konsul.Mesh.Api.Http;

/// <summary>The server settings that the request pipeline needs.</summary>
/// <param name="Datacenter">The local datacenter.</param>
public sealed record ApiSettings(string Datacenter)
{
    public AgentTokens Tokens { get; init; } = new();

    /// <summary>Null without federation.</summary>
    public IRemoteDatacenters? Remote { get; init; }

    /// <summary>The primary datacenter; null if it is the local one.</summary>
    public string? Primary => Remote?.PrimaryName;

    public bool IsRemoteDatacenter(string datacenter) => datacenter.Length > 0 && datacenter != Datacenter;

    /// <summary>Forwards the request to another datacenter.</summary>
    /// <exception cref="ApiException">The datacenter is unreachable.</exception>
    public Task ForwardToAsync(ApiContext context, string datacenter) =>
        Remote?.ForwardAsync(context, datacenter) ?? throw ApiException.DatacenterUnreachable();
}
