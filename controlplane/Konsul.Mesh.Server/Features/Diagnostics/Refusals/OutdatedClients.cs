using Grpc.Core;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.NodeAgents;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Model.Versioning;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;
using Konsul.Mesh.Wire.V1;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Diagnostics.Refusals;

/// <summary>
/// Refuses the proxies and node agents that are older than the <see cref="SupportedVersions"/>, and tells the operator. Call it once a
/// request is authorized, so that a stranger can neither fill the log nor fail <c>konsulctl check</c>.
/// </summary>
internal sealed class OutdatedClients(ReplicatedState state, RecentRefusals refusals, ILogger<OutdatedClients> log)
{
    /// <summary>An outdated proxy ignores the settings that it does not know, and would forward requests that they restrict.</summary>
    /// <param name="node">The catalog node of its registration.</param>
    /// <exception cref="RpcException">FAILED_PRECONDITION.</exception>
    public void RequireSupported(ProxyNode proxy, string node, HttpContext http)
    {
        if (!SupportedVersions.IsOutdated(proxy.Version))
        {
            return;
        }

        var client = state.View.Catalog.Instance(node, proxy.ProxyId) is { } instance
            ? new RefusedClient { Node = node, Service = MeshFacts.ServiceOf(instance), Proof = RefusalProof.Member }
            : new RefusedClient { Node = DisplayText.Of(node), Proof = RefusalProof.Token };
        Record(client, $"The proxy {DisplayText.Of(proxy.ProxyId)} on {client.Node} runs", proxy.Version, http);
        throw new RpcException(new Status(StatusCode.FailedPrecondition, SupportedVersions.Refusal("This proxy runs", proxy.Version)));
    }

    /// <summary>An outdated agent may still leave, which removes its node at once.</summary>
    /// <exception cref="ApiException">400.</exception>
    public void RequireSupported(SyncRequest heartbeat, HttpContext http)
    {
        var version = heartbeat.Meta.GetValueOrDefault(AgentNodes.VersionKey, "");
        if (heartbeat.Leave || !SupportedVersions.IsOutdated(version))
        {
            return;
        }

        var client = new RefusedClient { IsAgent = true, Node = DisplayText.Of(heartbeat.Node), Proof = RefusalProof.Member };
        Record(client, $"The agent on {client.Node} runs", version, http);
        throw ApiException.BadRequest(SupportedVersions.Refusal("This agent runs", version));
    }

    private void Record(RefusedClient client, string subject, string version, HttpContext http)
    {
        client.Reason = RefusalReason.Outdated;
        client.Version = Version.Parse(version).ToString();
        client.Address = RefusalRecorder.TextOf(http.Connection.RemoteIpAddress);
        if (refusals.Add(client, owner: client.Service.Length > 0 ? client.Service : client.Node))
        {
            log.LogWarning("{Refusal}", SupportedVersions.Refusal(subject, version));
        }
    }
}
