using System.Text.Json.Serialization;

namespace Konsul.Mesh.Contracts.Proxies;

/// <summary>How far a proxy has accepted the updates of one type of resource.</summary>
public sealed record ResourceSync
{
    /// <summary>This is the type, such as `cluster` or `endpoints`.</summary>
    public string Type { get; set; } = "";

    /// <summary>This counts the updates that the server has sent.</summary>
    public long Sent { get; set; }

    /// <summary>This counts the updates that the proxy has accepted.</summary>
    public long Acked { get; set; }

    /// <summary>This counts the updates that the proxy has rejected.</summary>
    public long Nacked { get; set; }

    /// <summary>This is the proxy's reason if it rejected the latest update that it answered, and otherwise empty.</summary>
    public string LastNackError { get; set; } = "";

    /// <summary>The server expects these versions, by resource name. They are included only with the parameter `proxy`.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyDictionary<string, string>? Versions { get; set; }
}
