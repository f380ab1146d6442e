using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Server.Features.ConfigEntries;
using Konsul.Mesh.State.History;

namespace Konsul.Mesh.Server.Features.History;

/// <summary>The kept revisions that one token wrote under one name, in one write or several.</summary>
/// <remarks>Anyone can choose any name. Telling releases apart by their token keeps a tenant from joining or blocking another's.</remarks>
/// <param name="Revisions">Oldest first.</param>
internal sealed record NamedRelease(string Name, string Actor, IReadOnlyList<Revision> Revisions)
{
    private const int MaxActorsShown = 5;

    /// <summary>The one release of this name that the request concerns. The token may write all its entries.</summary>
    /// <param name="actor">The accessor ID of its token; empty for any.</param>
    public static NamedRelease Find(ApiContext context, ConfigHistory history, string name, string actor)
    {
        var named = AllNamed(context, history, name).FindAll(release => actor.Length == 0 || release.Actor == actor);
        if (named.Count == 0)
        {
            var ofActor = actor.Length > 0 ? " and this actor" : "";
            throw ApiException.NotFound($"No kept revision has the name \"{JsonValues.Shown(name)}\"{ofActor}");
        }

        var own = named.FindAll(release => release.Revisions.Any(r => ConfigPermissions.MayWrite(context.Access, r.Kind, r.Name)));
        if (own.Count > 1)
        {
            var actors = own.OrderByDescending(release => release.Revisions[^1].Index).Take(MaxActorsShown).Select(r => r.Actor);
            throw new ApiException(
                409,
                $"{own.Count} tokens wrote a release named \"{JsonValues.Shown(name)}\". Select one by its actor, of which the latest are "
                + string.Join(", ", actors));
        }

        var found = own.FirstOrDefault() ?? named[0];
        found.RequirePermissions(context.Access);
        return found;
    }

    /// <summary>A write with an entry in the request's namespace counts as a whole, since its entries may depend on each other.</summary>
    private static List<NamedRelease> AllNamed(ApiContext context, ConfigHistory history, string name)
    {
        var named = history.All.Where(revision => revision.Stamp.Name == name).OrderBy(revision => revision.Index).ToList();

        // Other writes take "*" for the default namespace, and so does the context.
        var isAnyNamespace = context.Query.Value("ns") == "*";
        var writes = named.Where(r => isAnyNamespace || ConfigEndpoints.IsInNamespace(context, r.Kind, r.Name))
            .Select(r => r.Index).ToHashSet();

        // Another token may have promoted a rollout.
        var starters = named.Select(r => r.Stamp).Where(stamp => stamp.Rollout.Length > 0).DistinctBy(stamp => stamp.Rollout)
            .ToDictionary(stamp => stamp.Rollout, stamp => stamp.Actor);
        var byActor = named.Where(r => writes.Contains(r.Index)).GroupBy(r => starters.GetValueOrDefault(r.Stamp.Rollout, r.Stamp.Actor));
        return [.. byActor.Select(revisions => new NamedRelease(name, revisions.Key, [.. revisions]))];
    }

    private void RequirePermissions(RequestAccess access)
    {
        foreach (var (kind, name) in Revisions.Select(revision => (revision.Kind, revision.Name)).Distinct())
        {
            // The caller has not named the entry, so the error must not reveal a hidden one.
            if (!ConfigPermissions.Sees(access, kind, name))
                throw ConfigPermissions.ReadRefused(access, kind);
            ConfigPermissions.RequireWrite(access, kind, name);
        }
    }
}
