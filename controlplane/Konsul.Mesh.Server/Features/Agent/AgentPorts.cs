using System.Net;

namespace Konsul.Mesh.Server.Features.Agent;

/// <summary>What an agent says of how it runs.</summary>
/// <param name="Grpc">Its gRPC port; 0 until it is listened on.</param>
/// <param name="Dns">Where DNS listens; null when it is off.</param>
/// <param name="RunsScripts">Whether checks may run programs.</param>
internal sealed record AgentPorts(Func<int> Grpc, Func<IPEndPoint?> Dns, bool RunsScripts);
