using Konsul.Mesh.Model.Sessions;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Sessions;

/// <summary>Fails when the node or a check is not registered or a check is critical. The issuer chooses the id; indexes are ignored.</summary>
public sealed record CreateSession : Command
{
    public required Session Session { get; init; }

    public override WritePriority Priority() => WritePriority.Essential;
}
