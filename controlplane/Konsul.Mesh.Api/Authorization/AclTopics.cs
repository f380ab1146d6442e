using Konsul.Mesh.State.Acl;
using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.Api.Authorization;

/// <summary>The topics that fire when a token or its permissions change.</summary>
public static class AclTopics
{
    public static IReadOnlyList<Topic> All { get; } = [Topic.Acl];

    /// <summary>Adds the ACL topics, so that a blocked query notices when it loses access.</summary>
    public static IEnumerable<Topic> With(IReadOnlyList<Topic> topics, RequestAccess access) =>
        access.IsChecked ? topics.Concat(access.Topics) : topics;
}
