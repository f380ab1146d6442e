using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Queries;

namespace Konsul.Mesh.Api.Http;

/// <summary>
/// Warns in a response header about a written service name that looks misspelled. Other unknown names are normal: policy is often written
/// before its services are deployed.
/// </summary>
public static class NameWarnings
{
    /// <summary>Each unknown name is compared with the whole catalog.</summary>
    private const int MaxNames = 10;

    public static void Add(ApiContext context, StateView view, IEnumerable<string?> names)
    {
        var unknown = names.OfType<string>().Distinct()
            .Where(name => name.Length > 0 && !Intention.IsWildcard(name) && !PeeredName.IsPeered(name))
            .Where(name => IsVisible(name) && !KnownServices.Contains(view, name));
        foreach (var name in unknown.Take(MaxNames))
        {
            // A registered name may have characters that a header cannot.
            if (KnownServices.Nearest(view, name, IsVisible) is { } meant && $"{name}{meant}".All(c => c is >= ' ' and <= '~'))
                context.Warn($"{name} is not a registered service; did you mean {meant}?");
        }

        bool IsVisible(string service) => context.Access.Allows(AclResource.Service, AclAccess.Read, service);
    }
}
