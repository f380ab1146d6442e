using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.Api.Authorization;

/// <summary>What moves when a token, or what it may do, changes.</summary>
internal static class AclTopics
{
    public static IReadOnlyList<Topic> All { get; } = [Topic.Acl];

    /// <summary>What a query waits for, and the end of the right to wait for it.</summary>
    public static IEnumerable<Topic> With(IReadOnlyList<Topic> topics, RequestAccess access) => access.IsChecked ? topics.Concat(All) : topics;
}
