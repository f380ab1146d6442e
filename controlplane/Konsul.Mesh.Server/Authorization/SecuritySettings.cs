using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Server.Configuration;

namespace Konsul.Mesh.Server.Authorization;

/// <summary>The settings that protect a whole cluster, and so must be the same on all its servers.</summary>
/// <param name="KeyListPolicy">Whether listing keys requires <c>key:list</c>.</param>
internal sealed record SecuritySettings(AclMode Acl, bool KeyListPolicy, IntentionAction DefaultIntention)
{
    public static SecuritySettings Weakest { get; } = new(AclMode.Off, KeyListPolicy: false, IntentionAction.Allow);

    /// <summary>
    /// The weakest settings that satisfy every server's options. A server without a default intention policy means deny, unless another
    /// asks for allow: one forgotten option on a new server must not deny all of a mesh's calls.
    /// </summary>
    public static SecuritySettings RequiredBy(IReadOnlyCollection<SecurityOptions> servers)
    {
        var intentions = servers.Select(server => server.DefaultIntention).ToHashSet();
        var allowsCalls = intentions.Contains(IntentionAction.Allow) && !intentions.Contains(IntentionAction.Deny);
        return new SecuritySettings(
            servers.Max(server => server.Acl),
            servers.Any(server => server.KeyListPolicy),
            allowsCalls ? IntentionAction.Allow : IntentionAction.Deny);
    }

    /// <summary>The stricter value of each setting.</summary>
    public SecuritySettings AtLeast(SecuritySettings other) => new(
        Acl > other.Acl ? Acl : other.Acl,
        KeyListPolicy || other.KeyListPolicy,
        DefaultIntention == IntentionAction.Deny ? IntentionAction.Deny : other.DefaultIntention);
}
