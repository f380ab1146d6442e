using Konsul.Mesh.Api.Errors;

namespace Konsul.Mesh.Api.Http;

/// <summary>What the request discipline must know of the server.</summary>
/// <param name="Datacenter">The datacenter that is answered for here.</param>
internal sealed record ApiSettings(string Datacenter)
{
    /// <summary>Consul's error text for an unreachable datacenter.</summary>
    public const string NoPath = "No path to datacenter";

    /// <summary>Those of this server itself.</summary>
    public AgentTokens Tokens { get; init; } = new();

    /// <summary>Null where there is no way to others.</summary>
    public IRemoteDatacenters? Remote { get; init; }

    /// <summary>The datacenter that decides for all; null when it is this one.</summary>
    public string? Primary => Remote?.PrimaryName;

    public bool IsElsewhere(string datacenter) => datacenter.Length > 0 && datacenter != Datacenter;

    /// <summary>Lets another datacenter answer.</summary>
    /// <exception cref="ApiException">There is no way to it.</exception>
    public Task PassOnAsync(ApiContext context, string datacenter) =>
        Remote?.ForwardAsync(context, datacenter) ?? throw ApiException.Failed(NoPath);
}
