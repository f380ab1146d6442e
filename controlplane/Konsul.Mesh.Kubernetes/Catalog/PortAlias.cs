using k8s.Models;

namespace Konsul.Mesh.Kubernetes.Catalog;

/// <summary>A catalog service that stands for a port of a Service until the port's own name has taken over.</summary>
/// <param name="Name">Qualified.</param>
/// <param name="Number">The Service's port number.</param>
internal sealed record PortAlias(string Name, int Number, PortAlias.Roles Role)
{
    internal enum Roles
    {
        /// <summary>It has the port's addresses.</summary>
        Active,

        /// <summary>It is being registered, and gets the addresses next.</summary>
        Standby,

        /// <summary>It has lost the addresses, and is removed next.</summary>
        Draining,
    }

    /// <summary>What a former name meant, which its callers may still rely on. Null follows the Service.</summary>
    public string? TargetPort { get; init; }

    /// <inheritdoc cref="TargetPort"/>
    public string? AppProtocol { get; init; }

    /// <summary>The port as this name serves it.</summary>
    public V1ServicePort Apply(V1ServicePort port) =>
        TargetPort is null ? port : port with { TargetPort = TargetPort, AppProtocol = AppProtocol };
}
