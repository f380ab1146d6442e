using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Wire.Mapping;

internal static class CaptureMapping
{
    public static V1.Listener.Types.Capture ToWire(TransparentProxyListener capture) => new()
    {
        Port = (uint)capture.Port,
        MeshOnly = capture.MeshOnly,
        Destinations =
        {
            capture.Destinations.Select(
                r => new V1.DestinationRoute { Service = r.Service, Cluster = r.Cluster, Destination = ToWire(r.Destination) }),
        },
    };

    public static V1.Destination ToWire(DestinationModel model) => new() { Addresses = { model.Addresses }, Port = (uint)model.Port };

    public static TransparentProxyListener Read(ResourceFields fields, V1.Listener.Types.Capture wire) =>
        new(fields.Port("inbound.capture.port", wire.Port), wire.MeshOnly)
        {
            Destinations =
            [
                .. wire.Destinations.Select(route => new DestinationRoute(
                    fields.Service("inbound.capture.destinations.service", route.Service),
                    fields.Text("inbound.capture.destinations.cluster", route.Cluster), Read(fields, route.Destination ?? new()))),
            ],
        };

    public static DestinationModel Read(ResourceFields fields, V1.Destination wire) =>
        new([.. wire.Addresses], fields.Port("destination.port", wire.Port));
}
