using System.Net;
using System.Text.Json;
using Konsul.Mesh.Api.Json;

namespace Konsul.Mesh.Api.Features.Agent;

/// <summary>The parts of <c>/v1/agent/self</c> that servers and node agents share.</summary>
public static class SelfResponse
{
    /// <summary>The members that both <c>Config</c> and <c>DebugConfig</c> have.</summary>
    public static void WriteIdentity(Utf8JsonWriter w, ClusterMember own, string primaryDatacenter)
    {
        w.WriteString("Datacenter", own.Datacenter);
        w.WriteString("PrimaryDatacenter", primaryDatacenter);
        w.WriteString("NodeName", own.Name);
        w.WriteString("NodeID", own.NodeId);
        w.WriteString("Revision", "");
        w.WriteString("Version", ConsulRelease.Version);
        w.WriteString("BuildDate", ConsulRelease.BuildDate);
    }

    /// <summary>The members of <c>DebugConfig</c> that Nomad fingerprints. It reads GRPCPort unless it uses HTTPS.</summary>
    public static void WriteListeners(Utf8JsonWriter w, int httpPort, int grpcPort, IPEndPoint? dns)
    {
        w.WriteBoolean("ConnectEnabled", true);
        w.WriteNumber("HTTPPort", httpPort);
        w.WriteNumber("GRPCPort", grpcPort);
        w.WriteNumber("GRPCTLSPort", grpcPort);
        w.WriteNumber("DNSPort", dns?.Port ?? -1);
        w.WriteStrings("DNSAddrs", dns is null ? [] : [$"tcp://{dns}", $"udp://{dns}"]);

        // "consul debug" requires this key, and skips pprof when it is false.
        w.WriteBoolean("EnableDebug", false);
    }

    public static void WriteXds(Utf8JsonWriter w, int grpcPort)
    {
        w.WriteStartObject("xDS");
        w.WriteNumber("Port", grpcPort);
        w.WriteStartObject("Ports");
        w.WriteNumber("Plaintext", -1);
        w.WriteNumber("TLS", grpcPort);
        w.WriteEndObject();
        w.WriteEndObject();
    }
}
