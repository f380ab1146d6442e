using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.History;
using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigFiles;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.State.ConfigEntries;

namespace Konsul.Mesh.Server.Features.ConfigEntries;

/// <summary><c>/v1/mesh/apply</c>: writes and deletes config entries atomically. Each needs the permissions of its single write.</summary>
internal sealed class ConfigSetEndpoints(ReplicatedState state, TimeProvider time) : IEndpoints
{
    private readonly ConfigSetWrites _writes = new(state);

    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute(HistoryRoutes.Apply.Path) { MaxBody = ConfigEndpoints.MaxEntry, IsShared = true, AllNamespaces = true }
            .Post(RouteRule.Handler, ApplyAsync),
    ];

    /// <summary>Null stands for no entry.</summary>
    public static string ActionOf(ConfigEntry? before, ConfigEntry? after) => (before, after) switch
    {
        _ when EntryContent.AreSame(before, after) => EntryAction.Unchanged,
        (null, _) => EntryAction.Create,
        (_, null) => EntryAction.Delete,
        _ => EntryAction.Update,
    };

    private async Task ApplyAsync(ApiContext context)
    {
        var isDryRun = TrafficQuery.Flag(context, "dry-run");
        var changes = ConfigSetRequest.Read(await context.BodyAsync(), context, time.GetUtcNow());
        var command = new ApplyConfigSet { Changes = changes, Stamp = RevisionNames.StampOf(context) };
        var (before, after) = await _writes.WriteAsync(context, command, isDryRun);
        var applied = changes.Targets().Select(target => new AppliedEntry
        {
            Kind = target.Kind,
            Name = target.Name,
            Action = ActionOf(before.Config.Find(target.Kind, target.Name), after.Config.Find(target.Kind, target.Name)),
        });
        await context.JsonAsync([.. applied], MeshJson.Default.IReadOnlyListAppliedEntry);
    }
}
