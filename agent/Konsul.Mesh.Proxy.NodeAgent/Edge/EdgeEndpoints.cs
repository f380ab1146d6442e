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

    private Task StatusAsync(ApiContext context) => context.JsonAsync(w =>
    {
        w.WriteStartObject();
        w.WriteBoolean("Online", servers.IsOnline);
        w.WriteNumber("Queued", queue.Pending.Count);
        w.WriteObjects("Conflicts", queue.ReadConflicts(context.Sees.Key), conflict =>
        {
            var (ns, key) = NamespacedKey.Split(conflict.Key);
            w.WriteString("Key", key);
            w.WriteNonEmpty("Namespace", ns);
            w.WriteString("Verb", conflict.Value is null ? "delete" : "set");
            w.WriteBase64String("Value", conflict.Value);
            w.WriteNumber("Flags", conflict.Flags);
            w.WriteTime("QueuedAt", conflict.At);
            w.WriteString("Reason", conflict.Conflict);
        });
        w.WriteEndObject();
    });

    private Task ClearAsync(ApiContext context)
    {
        queue.Clear(key => context.Access.Allows(AclResource.Key, AclAccess.Write, key));
        return context.BoolAsync(true);
    }
}
