using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.State.Acl;

public static class AclTableTopics
{
    extension(Topic)
    {
        /// <summary>Any token, policy, role, auth method or binding rule.</summary>
        public static Topic Acl => new("Acl", "");
    }
}
