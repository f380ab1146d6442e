using System.Net;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Proxy.NodeAgent.Cache;
using Konsul.Mesh.Proxy.NodeAgent.Configuration;

namespace Konsul.Mesh.Proxy.NodeAgent;

/// <summary>
/// Keeps other hosts away from an agent whose cluster has no ACLs that deny by default, since they could use it to control the mesh.
/// Only the servers know whether it has. So the agent turns such callers away until it knows, and stops if it learns
/// at its start that the answer is no.
/// </summary>
internal sealed class RemoteCallers(AgentOptions options, TokenCache tokens)
{
    private const string Remedy = "turn ACLs on, as \"konsulctl init cluster\" does, or give the agent --insecure-no-acl";

    /// <summary>The option of a port that is not on loopback, and its address; null if there is none.</summary>
    private readonly string? _exposed =
        Exposed("agent-addr", options.Http) ?? Exposed("grpc-addr", options.Grpc?.Address) ?? Exposed("dns-addr", options.Dns?.Address);

    private bool AreAdmitted => options.IsOpenWithoutAcls || tokens.Cluster is { AclEnabled: true, DefaultAllow: false };

    public bool Admits(IPAddress? client) => LocalCallers.Includes(client) || AreAdmitted;

    /// <exception cref="ApiException">403, or 503 before the agent knows its cluster.</exception>
    public void Require(IPAddress? client)
    {
        if (!Admits(client))
        {
            throw tokens.Cluster is null
                ? new ApiException(503, "The agent has not joined a cluster yet")
                : new ApiException(403, $"Without ACLs that deny by default, the agent serves only its own host; {Remedy}");
        }
    }

    /// <summary>False until a server has confirmed the cluster's saved settings, because ACLs may have been turned on since.</summary>
    /// <exception cref="Hosting.Lifecycle.StartupException">The cluster has no ACLs, and a port is not on loopback (64).</exception>
    public bool AllowStart()
    {
        var isConfirmed = tokens.IsClusterCurrent;
        if (_exposed is null || AreAdmitted)
        {
            return true;
        }

        return isConfirmed
            ? throw AgentOptions.Usage($"the cluster has no ACLs that deny by default, so {_exposed} must be on loopback; {Remedy}")
            : false;
    }

    private static string? Exposed(string option, HostPort? address) =>
        address is { } given && !IPAddress.IsLoopback(given.ToEndPoint().Address) ? $"--{option} {given}" : null;
}
