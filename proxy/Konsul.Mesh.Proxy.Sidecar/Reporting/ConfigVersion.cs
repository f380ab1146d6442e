using System.Text;
using Google.Protobuf;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Wire.Directories;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.Streaming;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Proxy.Sidecar.Reporting;

/// <summary>
/// A hash of a proxy's configuration, for finding drift among the instances of a service. It leaves out what differs between instances by
/// design (addresses, ports and locality) and endpoints, which change all the time.
/// </summary>
internal static class ConfigVersion
{
    public static string Of(IEnumerable<ResourceTypeState> types, ProxySnapshot snapshot, ServiceDirectory? directory = null)
    {
        var text = new StringBuilder().Append(directory?.ConfigVersion);
        foreach (var type in types.Where(t => t.Type is not (ResourceType.Endpoints or ResourceType.Listener or ResourceType.Directory)))
        {
            text.Append(type.Type).AppendJoin(',', type.Versions).Append('\n');
        }

        var listener = snapshot.Gateway is { } gateway ? GatewayMapping.ToWire(gateway, snapshot.Service)
            : snapshot.Inbound is { } inbound
                ? ListenerMapping.ToWire(WithoutApp(inbound), snapshot.Service)
                : new Listener();
        (listener.Address, listener.Port, listener.Place) = ("", 0, null);
        return ResourceVersion.Of([.. Encoding.UTF8.GetBytes(text.ToString()), .. listener.ToByteArray()]);
    }

    private static InboundListener WithoutApp(InboundListener inbound) =>
        inbound with { LocalAddress = "", SecondaryAddress = "", LocalPort = 0, Exposed = [], Ports = [], AcceptsAnyPort = false };
}
