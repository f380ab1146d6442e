using System.ComponentModel.DataAnnotations;
using System.Text.Json.Serialization;

namespace Konsul.Mesh.Contracts.Traffic;

/// <summary>A service, a group of services or something outside the mesh.</summary>
public sealed record MapNode
{
    /// <summary>
    /// Edges refer to the node by this. For a service it is the name, and for a group it is the value for the parameter `group`.
    /// </summary>
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    /// <summary>This is a short name to display.</summary>
    public string Label { get; set; } = "";

    /// <summary>This says what the node stands for.</summary>
    [AllowedValues(MapNodeKind.Service, MapNodeKind.Gateway, MapNodeKind.Group, MapNodeKind.External)]
    public string Kind { get; set; } = "";

    /// <summary>This is empty if the node is outside the mesh or spans namespaces.</summary>
    public string Namespace { get; set; } = "";

    /// <summary>This counts the services or hosts in the node.</summary>
    public int Services { get; set; }

    /// <summary>This is `passing` or `critical` if all instances are, `unknown` if none is known, and otherwise `warning`.</summary>
    [AllowedValues("passing", "warning", "critical", "unknown")]
    public string Health { get; set; } = "";

    /// <summary>These are the figures of the calls that the node received.</summary>
    public CallStats Stats { get; set; } = new();
}
