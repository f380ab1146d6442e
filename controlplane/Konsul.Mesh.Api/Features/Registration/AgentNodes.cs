using System.Diagnostics.CodeAnalysis;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Api.Features.Registration;

/// <summary>Recognizes the catalog nodes of node agents.</summary>
public static class AgentNodes
{
    /// <summary>Node metadata with the agent's mode.</summary>
    public const string MetaKey = "konsul-agent";

    public const string VersionKey = "konsul-agent-version";

    /// <summary>Node metadata that tells apart two agents with the same name and address.</summary>
    public const string InstanceKey = "konsul-agent-instance";

    public static bool Is([NotNullWhen(true)] Node? node) => node?.Meta.ContainsKey(MetaKey) == true;
}
