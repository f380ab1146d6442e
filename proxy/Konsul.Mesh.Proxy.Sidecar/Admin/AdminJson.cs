using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Konsul.Mesh.Proxy.Core;
using Konsul.Mesh.Proxy.Core.Management;
using Konsul.Mesh.Proxy.Core.RateLimiting;

namespace Konsul.Mesh.Proxy.Sidecar.Admin;

/// <summary>JSON serialization for the proxy's admin pages.</summary>
[JsonSerializable(typeof(JsonObject))]
[JsonSerializable(typeof(LimitsDescription))]
[JsonSerializable(typeof(ConfigDumpPage))]
[JsonSerializable(typeof(IEnumerable<ClusterDescription>))]
internal sealed partial class AdminJson : JsonSerializerContext
{
    /// <summary>Not HTML-escaped, so that PEM text keeps its plus signs. Never embed the output in HTML.</summary>
    public static AdminJson Pages { get; } = new(new JsonSerializerOptions(JsonSerializerDefaults.Web)
    {
        WriteIndented = true,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    });
}
