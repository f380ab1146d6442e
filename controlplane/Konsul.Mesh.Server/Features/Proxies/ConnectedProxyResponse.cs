using System.Text.Json;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Discovery;
using Konsul.Mesh.Discovery.Streams;

namespace Konsul.Mesh.Server.Features.Proxies;

/// <summary>A connected proxy as <c>/v1/mesh/proxies</c> shows it.</summary>
internal static class ConnectedProxyResponse
{
    /// <param name="proxyId">Selects one proxy and adds its expected resource versions; empty lists all, without versions.</param>
    public static byte[] ToJson(DiscoveryService discovery, string proxyId)
    {
        var one = proxyId.Length > 0;
        using var json = new MemoryStream();
        using (var writer = new Utf8JsonWriter(json))
        {
            writer.WriteList(discovery.ConnectedProxies.Where(p => !one || p.ProxyId == proxyId), (w, p) => Write(w, p, one));
        }

        return json.ToArray();
    }

    private static void Write(Utf8JsonWriter w, ConnectedProxy proxy, bool versions)
    {
        w.WriteStartObject();
        w.WriteString("ProxyID", proxy.ProxyId);
        w.WriteString("Node", proxy.Node);
        w.WriteString("Service", proxy.Service);
        w.WriteString("Version", DisplayText.Of(proxy.Version));
        w.WriteStrings("Features", proxy.Features);
        w.WriteTime("ConnectedSince", proxy.ConnectedSince);
        w.WriteStartArray("Resources");
        foreach (var type in proxy.Types)
        {
            w.WriteStartObject();
            w.WriteString("Type", type.Type);
            w.WriteNumber("Sent", type.Sent);
            w.WriteNumber("Acked", type.Acked);
            w.WriteNumber("Nacked", type.Nacked);
            w.WriteString("LastNackError", type.LastNackError ?? "");
            if (versions)
            {
                w.WriteStartObject("Versions");
                foreach (var (name, version) in type.Versions)
                    w.WriteString(name, version);
                w.WriteEndObject();
            }

            w.WriteEndObject();
        }

        w.WriteEndArray();
        w.WriteEndObject();
    }
}
