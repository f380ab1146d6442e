using System.Text.Json;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Proxy.NodeAgent.Servers;

namespace Konsul.Mesh.Proxy.NodeAgent.Edge;

/// <summary><c>/v1/agent/edge</c>: the queue's length, and the conflicts on keys that the token may read.</summary>
internal sealed class EdgeEndpoints(WriteQueue queue, ServerClient servers, string node) : IEndpoints
{
    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute("/v1/agent/edge").Get(RouteRule.Read(AclResource.Agent, node), StatusAsync),
        new ApiRoute("/v1/agent/edge/conflicts").Delete(RouteRule.Write(AclResource.Agent, node), ClearAsync),
    ];

    private static void Write(Utf8JsonWriter json, QueuedWrite conflict)
    {
        var (ns, key) = NamespacedKey.Split(conflict.Key);
        json.WriteStartObject();
        json.WriteString("Key", key);
        json.WriteNonEmpty("Namespace", ns);
        json.WriteString("Verb", conflict.Value is null ? "delete" : "set");
        json.WriteBase64String("Value", conflict.Value);
        json.WriteNumber("Flags", conflict.Flags);
        json.WriteTime("QueuedAt", conflict.At);
        json.WriteString("Reason", conflict.Conflict);
        json.WriteEndObject();
    }

    /// <summary>The conflicts are read and sent one at a time, because together they may not fit into the agent's memory.</summary>
    private async Task StatusAsync(ApiContext context)
    {
        var visible = queue.Conflicts.Where(conflict => context.Sees.Key(conflict.Key)).ToList();
        var json = context.StreamJson();
        json.WriteStartObject();
        json.WriteBoolean("Online", servers.IsOnline);
        json.WriteNumber("Queued", queue.Pending.Count);
        json.WriteNonEmpty("Problem", queue.Problem ?? "");
        json.WriteStartArray("Conflicts");
        foreach (var conflict in visible.Select(queue.ReadConflict).OfType<QueuedWrite>())
        {
            Write(json, conflict);
            await json.FlushAsync(context.Aborted);
        }

        json.WriteEndArray();
        json.WriteEndObject();
        await json.DisposeAsync();
    }

    private Task ClearAsync(ApiContext context)
    {
        queue.Clear(key => context.Access.Allows(AclResource.Key, AclAccess.Write, key));
        return context.BoolAsync(true);
    }
}
