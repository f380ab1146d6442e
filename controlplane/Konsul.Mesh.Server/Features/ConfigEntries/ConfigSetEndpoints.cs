using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Api.Replication;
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
        new ApiRoute("/v1/mesh/apply") { MaxBody = ConfigEndpoints.MaxEntry, IsShared = true, AllNamespaces = true }
            .Post(RouteRule.Handler, ApplyAsync),
    ];

    /// <summary>Null stands for no entry.</summary>
    public static string ActionOf(ConfigEntry? before, ConfigEntry? after) => (before, after) switch
    {
        _ when EntryContent.AreSame(before, after) => "unchanged",
        (null, _) => "create",
        (_, null) => "delete",
        _ => "update",
    };

    private async Task ApplyAsync(ApiContext context)
    {
        var isDryRun = TrafficQuery.Flag(context, "dry-run");
        var changes = ConfigSetRequest.Read(await context.BodyAsync(), context, time.GetUtcNow());
        var command = new ApplyConfigSet { Changes = changes, Stamp = RevisionNames.StampOf(context, state) };
        var (before, after) = await _writes.WriteAsync(context, command, isDryRun);
        await context.JsonAsync(writer => writer.WriteList(changes.Targets(), (w, target) =>
        {
            var (kind, name, _) = target;
            w.WriteStartObject();
            w.WriteString("Kind", kind);
            w.WriteString("Name", name);
            w.WriteString("Action", ActionOf(before.Config.Find(kind, name), after.Config.Find(kind, name)));
            w.WriteEndObject();
        }));
    }
}
