using System.Text.Json.Serialization;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>Keys that are fetched.</summary>
public sealed record RemoteKeySet
{
    /// <summary>Gives the <c>http</c> or <c>https</c> URL of the key set, without a user name or password.</summary>
    /// <field default="required"/>
    [JsonPropertyName("URI")]
    public string Uri { get; init => field = value ?? ""; } = "";

    /// <summary>Limits the time of the whole download, in milliseconds.</summary>
    /// <field default="`500`"/>
    public int RequestTimeoutMs { get; init; }

    /// <summary>Sets the time between downloads.</summary>
    /// <field default="`5m`"/>
    [JsonConverter(typeof(NanosecondsConverter))]
    public TimeSpan CacheDuration { get; init; }

    /// <summary>Envoy uses it to open its listeners before it has the keys.</summary>
    /// <field mark="inert"/>
    public bool FetchAsynchronously { get; init; }

    /// <summary>Says how a failed download is repeated.</summary>
    public JwksRetryPolicy? RetryPolicy { get; init; }

    /// <summary>Says how the proxy connects to the server of the keys.</summary>
    [JsonPropertyName("JWKSCluster")]
    public JwksCluster? JwksCluster { get; init; }
}
