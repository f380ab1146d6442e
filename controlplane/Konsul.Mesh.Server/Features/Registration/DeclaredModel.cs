using System.Collections.Immutable;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.Server.Features.Registration;

/// <summary>What the configuration files of a server's agent register on its node; checked, without the node's name.</summary>
internal sealed record DeclaredModel(ImmutableArray<ServiceInstance> Services, ImmutableArray<HealthCheck> Checks)
{
    public static DeclaredModel Empty { get; } = new([], []);

    /// <summary>Repeated, it changes nothing but what is written otherwise now; what checks have found stays.</summary>
    public Register On(Node node) => new()
    {
        Node = node,
        SkipNodeUpdate = true,
        Services = [.. Services.Select(s => s with { Node = node.Name })],
        Checks = [.. Checks.Select(c => c with { Node = node.Name })],
        KeepCheckStatus = true,
    };
}
