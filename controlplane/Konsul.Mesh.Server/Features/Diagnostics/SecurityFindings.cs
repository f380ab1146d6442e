using Konsul.Mesh.Server.Authorization;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;
using Konsul.Mesh.State;

namespace Konsul.Mesh.Server.Features.Diagnostics;

/// <summary>Finds the servers that are open to other hosts, or whose options the cluster's security settings override.</summary>
internal static class SecurityFindings
{
    public static IEnumerable<Finding> Of(StateView view, SecuritySettings cluster)
    {
        foreach (var (server, options) in ClusterSecurity.OptionsOfMembers(view))
        {
            if (options.ServesOtherHosts && cluster.Acl != AclMode.Deny)
            {
                var cause = cluster.Acl == AclMode.Off ? "ACLs are off" : "ACLs allow by default";
                yield return Finding.Warning(
                    $"{cause}, so any host that reaches the server can change the mesh and take any service's identity.",
                    cluster.Acl == AclMode.Off
                        ? "Run `konsulctl security set --acl allow`, bootstrap the ACLs, and give each client a token."
                        : "Once each client has a token, run `konsulctl security set --acl deny`.").About(server);
            }

            foreach (var overridden in options.OverriddenBy(cluster))
            {
                yield return Finding.Warning(
                    overridden,
                    "Restart it with options that match `konsulctl security show`, or weaken the cluster with `konsulctl security set`.")
                    .About(server);
            }
        }
    }
}
