using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Queries;

namespace Konsul.Mesh.Server.Http;

/// <summary>
/// Warns in a response header about a written service name that looks misspelled. Other unknown names are normal: policy is often written
/// before its services are deployed.
/// </summary>
internal static class NameWarnings
{
    public const string Header = "X-Konsul-Warning";

    /// <summary>Each unknown name is compared with the whole catalog.</summary>
    private const int MaxNames = 10;

    public static void Add(ApiContext context, StateView view, IEnumerable<string?> names)
    {
        var unknown = names.OfType<string>().Distinct()
            .Where(name => name.Length > 0 && !Intention.IsWildcard(name) && IsVisible(name) && !KnownServices.Contains(view, name));
        context.Http.Response.Headers[Header] = unknown.Take(MaxNames)
            .Select(name => KnownServices.Nearest(view, name, IsVisible) is { } meant
                ? $"{name} is not a registered service; did you mean {meant}?"
                : null)
            .Where(warning => warning is not null && System.Text.Ascii.IsValid(warning) && !warning.Any(char.IsControl))
            .ToArray();

        bool IsVisible(string service) => context.Access.Allows(AclResource.Service, AclAccess.Read, service);
    }
}
