using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Server.Features.Cluster;

namespace Konsul.Mesh.Server.Features.Agent;

/// <summary><c>/v1/agent/leave</c>: removes this server from the cluster and shuts it down.</summary>
internal sealed class AgentLeaveEndpoints(GracefulLeave leave, string ownNode) : IEndpoints
{
    public IEnumerable<ApiRoute> Routes =>
        [new ApiRoute("/v1/agent/leave") { ServesWhileStarting = true }.Put(RouteRule.Write(AclResource.Agent, ownNode), LeaveAsync)];

    private async Task LeaveAsync(ApiContext context)
    {
        await leave.RequestAsync(context.Aborted);
        await context.EmptyAsync();
    }
}
