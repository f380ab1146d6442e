using System.Net.Sockets;
using System.Text.Json.Nodes;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Sidecar.Options;

namespace Konsul.Mesh.Proxy.Sidecar.Registration;

/// <summary>Builds the Consul registration of a service and its sidecar.</summary>
internal static class RegistrationBody
{
    /// <summary>Makes the app's check a TTL check. The servers replace this value with their own timeouts.</summary>
    public static TimeSpan Ttl { get; } = TimeSpan.FromSeconds(5);

    public static string CheckId(string serviceId) => LivenessChecks.AppCheckPrefix + serviceId;

    public static string SidecarId(string serviceId) => $"{serviceId}-sidecar-proxy";

    /// <param name="address">Announced to peers.</param>
    /// <param name="inboundPort">0: the server allots one.</param>
    /// <param name="status">The app's probe result: passing or critical.</param>
    public static JsonObject Create(ServiceOptions service, string id, string address, int inboundPort, string status)
    {
        if (service.Gateway is { } gateway)
        {
            var body = new JsonObject
            {
                ["ID"] = id,
                ["Name"] = service.BareName,
                ["Kind"] = gateway.KindWord,
                ["Address"] = address,
                ["Port"] = inboundPort,
                ["Check"] = Check(id, "Gateway is ready", status),
                ["Proxy"] = new JsonObject { ["Config"] = new JsonObject { ["bind_address"] = gateway.Listen.ToEndPoint().Address.ToString() } },
            };
            if (gateway.Wan is { } wan)
            {
                var tagged = new JsonObject { ["Address"] = wan.Host, ["Port"] = wan.Port > 0 ? wan.Port : inboundPort };
                body["TaggedAddresses"] = new JsonObject { ["wan"] = tagged };
            }

            return body;
        }

        var config = new JsonObject();
        if (service.Protocol != "auto")
        {
            config["protocol"] = service.Protocol;
        }

        if (service.Address is not null)
        {
            // The announced address may be another machine's (NAT): do not bind to it.
            var mayBeIPv6 = Uri.CheckHostName(service.Address) != UriHostNameType.IPv4 && Socket.OSSupportsIPv6;
            config["bind_address"] = mayBeIPv6 ? "::" : "0.0.0.0";
        }

        var upstreams = service.Upstreams.Select(u =>
        {
            var upstream = new JsonObject
            {
                ["DestinationName"] = QualifiedName.NameOf(PeeredName.ServiceOf(u.Service)),
                ["LocalBindAddress"] = "127.0.0.1",
                ["LocalBindPort"] = u.LocalPort,
            };
            if (QualifiedName.NamespaceOf(QualifiedName.Resolve(service.Namespace, u.Service)) is var ns && ns != service.Namespace)
            {
                upstream["DestinationNamespace"] = ns;
            }

            if (u.Datacenter.Length > 0)
            {
                upstream["Datacenter"] = u.Datacenter;
            }

            if (PeeredName.IsPeered(u.Service))
            {
                upstream["DestinationPeer"] = PeeredName.PeerOf(u.Service);
            }

            return (JsonNode)upstream;
        });
        var app = new JsonObject
        {
            ["ID"] = id,
            ["Name"] = service.BareName,
            ["Address"] = address,
            ["Port"] = service.Port,
            ["Tags"] = new JsonArray([.. service.Tags.Select(tag => (JsonNode)tag)]),
            ["Check"] = Check(id, CheckName(service), status),
            ["Connect"] = new JsonObject
            {
                ["SidecarService"] = new JsonObject
                {
                    ["Port"] = inboundPort,
                    ["Address"] = address,
                    ["Checks"] = new JsonArray(),
                    ["Proxy"] = new JsonObject
                    {
                        [service.SocketPath is null ? "LocalServiceAddress" : "LocalServiceSocketPath"] =
                            service.SocketPath ?? "127.0.0.1",
                        ["LocalServicePort"] = service.Port,
                        ["Config"] = config,
                        ["Upstreams"] = new JsonArray([.. upstreams]),
                    },
                },
            },
        };
        if (service.IsProxyless)
        {
            var agent = app["Connect"]!["SidecarService"]!;
            app["Meta"] = new JsonObject { [Proxyless.MetaKey] = Proxyless.App };
            app["Connect"]!["Native"] = service.Port > 0;
            agent["Meta"] = new JsonObject { [Proxyless.MetaKey] = Proxyless.Agent };

            // Transparent mode subscribes to the directory, so that the app can dial any service.
            agent["Proxy"]!["Mode"] = "transparent";
        }

        if (service.IsInProcess)
        {
            var proxy = app["Connect"]!["SidecarService"]!;
            app["Port"] = 0;
            app["Check"]!["Name"] = "App passes its health checks";
            proxy["Meta"] = new JsonObject { [InProcessProxy.MetaKey] = InProcessProxy.AspNetCore };

            // As above.
            proxy["Proxy"]!["Mode"] = "transparent";
        }

        foreach (var record in (JsonNode[])[app, app["Connect"]!["SidecarService"]!])
        {
            foreach (var (key, value) in service.Meta)
            {
                (record["Meta"] ??= new JsonObject())[key] = value;
            }
        }

        return app;
    }

    /// <summary>Adds metadata to the record of the sidecar or the gateway, and not to that of an app.</summary>
    public static void AddProxyMeta(JsonObject body, IEnumerable<(string Key, string Value)> meta)
    {
        var proxy = body["Connect"]?["SidecarService"] ?? body;
        foreach (var (key, value) in meta)
        {
            (proxy["Meta"] ??= new JsonObject())[key] = value;
        }
    }

    private static string CheckName(ServiceOptions service) => service switch
    {
        { HttpCheck: not null } => "App passes its HTTP check",
        { IsCallerOnly: true } => "Sidecar is ready",
        _ => "App accepts connections",
    };

    private static JsonObject Check(string id, string name, string status) => new()
    {
        ["CheckID"] = CheckId(id),
        ["Name"] = name,
        ["TTL"] = $"{(int)Ttl.TotalSeconds}s",
        ["Status"] = status,
        ["DeregisterCriticalServiceAfter"] = "30m",
    };
}
