using System.Text.Json.Serialization;

namespace Konsul.Mesh.Api.Features.NodeAgents;

/// <summary>The routes that node agents call on servers, and their JSON.</summary>
[JsonSourceGenerationOptions(
    RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true, UseStringEnumConverter = true)]
[JsonSerializable(typeof(ClusterInfo))]
[JsonSerializable(typeof(TokenGrants))]
[JsonSerializable(typeof(SyncRequest))]
[JsonSerializable(typeof(SyncResponse))]
public sealed partial class AgentProtocol : JsonSerializerContext
{
    public const string ClusterPath = "/v1/internal/agent/cluster";
    public const string TokenPath = "/v1/internal/agent/token";
    public const string SyncPath = "/v1/internal/agent/sync";
    public const string DnsPath = "/v1/internal/agent/dns";
}
