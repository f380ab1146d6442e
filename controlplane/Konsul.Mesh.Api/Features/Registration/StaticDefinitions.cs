using System.Collections.Immutable;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;

namespace Konsul.Mesh.Api.Features.Registration;

/// <summary>The services and checks defined in the agent configuration files, validated but not yet bound to a node.</summary>
public sealed record StaticDefinitions(ImmutableArray<ServiceInstance> Services, ImmutableArray<HealthCheck> Checks)
{
    public static StaticDefinitions Empty { get; } = new([], []);

    public InitialState Initial { get; init; } = InitialState.Empty;

    /// <summary>Idempotent, and preserves the status of existing checks.</summary>
    public Register On(Node node) => new()
    {
        Node = node,
        SkipNodeUpdate = true,
        Services = [.. Services.Select(s => s with { Node = node.Name })],
        Checks = [.. Checks.Select(c => c with { Node = node.Name })],
        KeepCheckStatus = true,
    };
}
