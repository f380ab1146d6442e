using System.ComponentModel.DataAnnotations;
using System.Text.Json.Serialization;

namespace Konsul.Mesh.Contracts.Traffic;

/// <summary>The calls from one service to another. They count once, although both ends report them.</summary>
public sealed record EdgeTraffic
{
    /// <summary>This is the calling service. It is empty for clients without a mesh identity.</summary>
    public string Source { get; set; } = "";

    /// <summary>The caller runs in this datacenter.</summary>
    public string SourceDatacenter { get; set; } = "";

    /// <summary>This is the called service, or `HOST:PORT` outside the mesh.</summary>
    public string Destination { get; set; } = "";

    /// <summary>The calls went to this datacenter.</summary>
    public string Datacenter { get; set; } = "";

    /// <summary>This is the subset of the destination, or empty if the calls named none.</summary>
    public string Subset { get; set; } = "";

    /// <summary>The reporting proxy handled the calls as this protocol.</summary>
    [AllowedValues(CallProtocol.Auto, CallProtocol.Tcp, CallProtocol.Http, CallProtocol.Http2, CallProtocol.Grpc)]
    public string Protocol { get; set; } = "";

    /// <summary>This is true if both ends have a mesh identity.</summary>
    [JsonPropertyName("MutualTLS")]
    public bool MutualTls { get; set; }

    /// <summary>These are the figures of the calls.</summary>
    public CallStats Stats { get; set; } = new();
}
