using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;

namespace Konsul.Mesh.Aspire.Hosting;

/// <summary>
/// Which members call which. Aspire records a relationship for <c>WithReference</c>, and for an endpoint that is passed to
/// <c>WithEnvironment</c> or <c>WithArgs</c>. A resource that runs nothing, such as a connection string, passes its references on.
/// </summary>
internal sealed class CallGraph
{
    private const string ReferenceRelationship = "Reference";

    private readonly Dictionary<MeshMember, List<MeshMember>> _destinations;

    /// <exception cref="DistributedApplicationException">A resource outside the mesh references a member that it cannot call.</exception>
    public CallGraph(IReadOnlyList<MeshMember> members, DistributedApplicationModel model)
    {
        Members = members;
        _destinations = members.ToDictionary(member => member, member => ReferencedMembers(member.Resource));

        var outsiders = model.Resources.Where(resource => resource is IComputeResource && !members.Any(member => member.Is(resource)));
        foreach (var outsider in outsiders)
        {
            if (ReferencedMembers(outsider).Find(AcceptsOnlyMembers) is { } closed)
            {
                throw new DistributedApplicationException(
                    $"'{outsider.Name}' references '{closed.Resource.Name}', which accepts calls only from its mesh. " +
                    $"Call WithKonsul on '{outsider.Name}', or mark an endpoint of '{closed.Resource.Name}' as external.");
            }
        }
    }

    public IReadOnlyList<MeshMember> Members { get; }

    public IReadOnlyList<MeshMember> DestinationsOf(MeshMember caller) => _destinations[caller];

    public IEnumerable<MeshMember> CallersOf(MeshMember destination) =>
        Members.Where(caller => _destinations[caller].Contains(destination));

    private static bool AcceptsOnlyMembers(MeshMember member) =>
        !member.IsExternal && member.Resource.Annotations.OfType<EndpointAnnotation>().All(member.MeshEndpoints.Contains);

    private List<MeshMember> ReferencedMembers(IResource caller)
    {
        var referenced = new HashSet<IResource>();
        var open = new Stack<IResource>([caller]);
        while (open.TryPop(out var resource))
        {
            foreach (var target in DirectReferences(resource))
            {
                if (referenced.Add(target) && target is not IComputeResource)
                {
                    open.Push(target);
                }
            }
        }

        return [.. Members.Where(member => member.MeshEndpoints.Count > 0 && referenced.Any(member.Is))];
    }

    private static IEnumerable<IResource> DirectReferences(IResource resource) =>
        from relationship in resource.Annotations.OfType<ResourceRelationshipAnnotation>()
        where relationship.Type == ReferenceRelationship
        select relationship.Resource;
}
