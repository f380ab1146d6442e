using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.State.Acl;

public static class AclTableTopics
{
    extension(Topic)
    {
        /// <summary>Any token, policy, role, auth method or binding rule.</summary>
        public static Topic Acl => new("Acl", "");

        /// <summary>Any policy or role.</summary>
        public static Topic AclGrants => new("AclGrants", "");

        /// <summary>Whichever token has this secret.</summary>
        public static Topic AclSecret(string secret) => new("AclSecret", AclTables.SecretKey(secret));
    }
}
