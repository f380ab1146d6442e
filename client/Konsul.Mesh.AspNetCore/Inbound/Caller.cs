using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Identity;

namespace Konsul.Mesh.AspNetCore.Inbound;

/// <summary>The service that made a call.</summary>
/// <param name="Name">As this app would write it: without its own namespace, and with <c>@PEER</c> for a peered mesh.</param>
/// <param name="FullName">The same, always with the namespace.</param>
internal sealed record Caller(SpiffeId Id, string Name, string FullName)
{
    /// <param name="id">That of a service.</param>
    /// <param name="peer">Null or empty for the app's own mesh.</param>
    public static Caller Of(SpiffeId id, string? peer, string? ownNamespace)
    {
        var fullName = PeeredName.Of($"{id.Namespace}{QualifiedName.Separator}{id.Service}", peer);
        return new Caller(id, id.Namespace == ownNamespace ? PeeredName.Of(id.Service!, peer) : fullName, fullName);
    }
}
