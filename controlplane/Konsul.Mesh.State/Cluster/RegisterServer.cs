using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Cluster;

/// <summary>Records a server's identity and addresses. The latest registration wins.</summary>
public sealed record RegisterServer : Command
{
    public required ServerMember Server { get; init; }

    public override WritePriority Priority() => WritePriority.Essential;
}
