using System.Net;
using System.Text.Json;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.State;
using Konsul.Mesh.Wire.Mapping;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>Translates a sidecar's registration to its listeners.</summary>
internal static class ListenerTranslator
{
    private const string AnyAddress = "0.0.0.0";

    /// <summary>Null while the registration lacks a port to listen on or, outside of pods, one to forward to.</summary>
    public static InboundListener? Inbound(StateView view, ServiceInstance sidecar, ProxyRegistration proxy)
    {
        var isPod = PodRecords.IsOnPod(view.Catalog, sidecar);
        var localPort = PodRecords.Serves(view.Catalog, sidecar) ? PodRecords.LocalPort(view.Catalog, sidecar) : 0;

        // These bind and forward nothing, but their settings travel in the listener, which needs a port.
        if ((sidecar.IsXdsAgent() || sidecar.IsCallerOnly()) && !isPod)
            localPort = proxy.LocalServicePort > 0 ? proxy.LocalServicePort : sidecar.Port;
        var place = LocalityTranslator.Of(view, sidecar);
        return sidecar.Port == 0 || (localPort == 0 && !proxy.IsOnSocket && !isPod)
            ? null
            : new InboundListener
            {
                // A pod's address families are unknown when its sidecar starts, and a bound port cannot be widened.
                Address = isPod && BindAddress(sidecar) == AnyAddress ? "::" : BindAddress(sidecar),
                IsPod = isPod,
                Port = BindPort(sidecar),
                Protocol = InboundSettings.ProtocolOf(view.Config, proxy),
                LocalAddress = proxy.LocalServiceAddress,
                LocalPort = proxy.IsOnSocket ? 0 : localPort,
                Place = new Place(place.Region, place.Zone),
            };
    }

    public static OutboundListener Outbound(string address, int port, string cluster, ServiceProtocol protocol) => new()
    {
        Name = ResourceNames.Upstream(address, port),
        Address = address,
        Port = port,
        Protocol = protocol,
        Cluster = cluster,
    };

    public static RequestNormalization? Normalization(StateView view) =>
        (view.Config.Find(MeshConfig.KindWord, MeshConfig.KindWord) as MeshConfig)?.Http?.Incoming?.RequestNormalization;

    /// <summary>Config.bind_port, else the advertised port. They differ behind a port mapping, as in Nomad's bridge mode.</summary>
    internal static int BindPort(ServiceInstance sidecar) =>
        ProxyConfigValues.Integer(Registered(sidecar, "bind_port")) is int port and > 0 and <= ushort.MaxValue ? port : sidecar.Port;

    /// <summary>Config.bind_address, else the advertised address, else any.</summary>
    internal static string BindAddress(ServiceInstance sidecar)
    {
        if (Registered(sidecar, "bind_address") is { ValueKind: JsonValueKind.String } own && own.GetString() is { Length: > 0 } text)
        {
            return text == "localhost" ? "127.0.0.1" : text;
        }

        return sidecar.Address switch
        {
            "" => AnyAddress,
            "localhost" => "127.0.0.1",

            // Callers may resolve a host name to any address of the machine, of either family.
            var host => IPAddress.TryParse(host, out _) ? host : "::",
        };
    }

    /// <summary>
    /// Whether it has no address but its node's, and that is 127.0.0.1. Other loopback addresses do not count, because the default check of
    /// such a sidecar connects to 127.0.0.1.
    /// </summary>
    internal static bool InheritsLoopback(StateView view, ServiceInstance sidecar) =>
        sidecar.Address.Length == 0 && view.Catalog.Node(sidecar.Node)?.Address is "127.0.0.1" or "localhost"
        && Registered(sidecar, "bind_address").ValueKind != JsonValueKind.String;

    private static JsonElement Registered(ServiceInstance sidecar, string key) =>
        sidecar.Proxy is { } proxy ? ProxyConfigValues.Of(proxy).LastOrDefault(s => s.Key == key).Value : default;
}
