using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Server.Configuration;

namespace Konsul.Mesh.Server.Authorization;

/// <summary>What one server's options say about the <see cref="SecuritySettings"/>.</summary>
/// <param name="DefaultIntention">Null if the option is not set.</param>
/// <param name="ServesOtherHosts">An API is on an address other than loopback, and needs no client certificate.</param>
internal sealed record SecurityOptions(AclMode Acl, bool KeyListPolicy, IntentionAction? DefaultIntention, bool ServesOtherHosts)
{
    public static SecurityOptions Of(ServerSettings settings) =>
        new(settings.Acl, settings.KeyListPolicy, settings.DefaultIntention, Exposure.RemoteApis(settings).Any());

    /// <summary>A sentence for each option that has no effect, because the cluster's setting is stricter.</summary>
    public IEnumerable<string> OverriddenBy(SecuritySettings cluster)
    {
        if (Acl == AclMode.Off && cluster.Acl != AclMode.Off)
        {
            yield return "The server runs without `--acl-enabled`, but the cluster has ACLs, so it enforces them.";
        }

        if (Acl == AclMode.Allow && cluster.Acl == AclMode.Deny)
        {
            yield return "`--acl-default-policy allow` has no effect, because the cluster's ACLs deny by default.";
        }

        if (DefaultIntention == IntentionAction.Allow && cluster.DefaultIntention == IntentionAction.Deny)
        {
            yield return "`--default-intention-policy allow` has no effect, because the cluster denies calls by default.";
        }
    }
}
