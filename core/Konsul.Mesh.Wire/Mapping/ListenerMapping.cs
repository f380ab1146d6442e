using System.Collections.Immutable;
using Google.Protobuf;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Wire.Mapping;

public static class ListenerMapping
{
    private const string Http2 = "http2";

    public static Listener ToWire(InboundListener listener, string service) => new()
    {
        Address = listener.Address,
        Port = (uint)listener.Port,
        Protocol = ProtocolMapping.ToWire(listener.Protocol),
        Inbound = new Listener.Types.Inbound
        {
            Service = service,
            LocalAddress = listener.LocalAddress,
            LocalPort = (uint)listener.LocalPort,
            Capture = listener.Capture is { } capture ? CaptureMapping.ToWire(capture) : null,
            MaxConnections = (uint)listener.MaxConnections,
            ConnectTimeoutMs = (uint)listener.ConnectTimeout.TotalMilliseconds,
            RequestTimeoutMs = (uint)listener.RequestTimeout.TotalMilliseconds,
            ConcurrencyLimit = (uint)listener.ConcurrencyLimit,
            FindsConcurrencyLimit = listener.FindsConcurrencyLimit,
            CallerPriority = { listener.CallerPriority },
            Permissive = listener.IsPermissive,
            ShedsCalls = listener.ShedsCalls,
            Guarded = listener.IsGuarded,
            Pod = listener.IsPod,
            AcceptsAnyPort = listener.AcceptsAnyPort,
            SecondaryAddress = listener.SecondaryAddress,
            Ports =
            {
                listener.Ports.Select(p => new Listener.Types.InboundPort
                {
                    Sni = p.Sni,
                    LocalPort = (uint)p.LocalPort,
                    Protocol = ProtocolMapping.ToWire(p.Protocol),
                }),
            },
            Exposed =
            {
                listener.Exposed.Select(e => new Listener.Types.ExposedPath
                {
                    Port = (uint)e.ListenerPort,
                    Path = e.Path,
                    LocalPort = (uint)e.LocalPathPort,
                    Http2 = e.Protocol == Http2,
                }),
            },
        },
        Http = ToWire(listener.Normalization),
        Place = LocalityMapping.ToWire(listener.Place),
        AccessLog = AccessLogMapping.ToWire(listener.AccessLogs),
    };

    public static Listener ToWire(OutboundListener listener) => new()
    {
        Address = listener.Address,
        Port = (uint)listener.Port,
        Protocol = ProtocolMapping.ToWire(listener.Protocol),
        Outbound = new Listener.Types.Outbound { Cluster = listener.Cluster },
        Http = ToWire(listener.Normalization),
    };

    /// <summary>Returns an error, or null with <paramref name="listener"/> set.</summary>
    public static string? TryRead(string name, ByteString body, out ListenerResource? listener)
    {
        listener = null;
        var fields = new ResourceFields(ResourceType.Listener, name);
        if (!fields.TryParse(Listener.Parser, body, out var wire))
        {
            return fields.Error;
        }

        if (wire.SideCase == Listener.SideOneofCase.Gateway && name == ResourceNames.Gateway)
        {
            var gateway = GatewayMapping.Read(fields, wire, ToModel(wire.Http));
            listener = fields.Good ? new ListenerResource(null, null, wire.Gateway.Service, gateway) { Exports = ExportsOf(wire) } : null;
            return fields.Error;
        }

        var isInbound = wire.SideCase == Listener.SideOneofCase.Inbound;
        if (wire.SideCase is Listener.SideOneofCase.None or Listener.SideOneofCase.Gateway || isInbound != (name == ResourceNames.Inbound))
        {
            fields.Fail("side", "must be inbound for the listener \"inbound\", gateway for \"gateway\" and outbound for all others");
            return fields.Error;
        }

        var read = isInbound ? ReadInbound(fields, wire) : ReadOutbound(fields, name, wire);
        listener = fields.Good ? read : null;
        return fields.Error;
    }

    private static ListenerResource ReadInbound(ResourceFields fields, Listener wire)
    {
        var service = fields.Service("inbound.service", wire.Inbound.Service);
        var inbound = new InboundListener
        {
            Address = wire.Inbound.Loopback ? "127.0.0.1" : fields.Text("address", wire.Address),
            Port = fields.Port("port", wire.Port),
            Protocol = fields.Protocol(wire.Protocol),
            LocalAddress = fields.Text("inbound.local_address", wire.Inbound.LocalAddress),
            LocalPort = wire.Inbound.LocalAddress.StartsWith('/') || wire.Inbound is { Pod: true, LocalPort: 0 }
                ? 0
                : fields.Port("inbound.local_port", wire.Inbound.LocalPort),
            Normalization = ToModel(wire.Http),
            Place = LocalityMapping.Read(fields, wire.Place),
            AccessLogs = AccessLogMapping.ToModel(wire.AccessLog),
            Capture = wire.Inbound.Capture is { } capture ? CaptureMapping.Read(fields, capture) : null,
            MaxConnections = fields.Number("inbound.max_connections", wire.Inbound.MaxConnections, 0, int.MaxValue),
            ConnectTimeout = fields.Milliseconds("inbound.connect_timeout_ms", wire.Inbound.ConnectTimeoutMs, least: 0),
            RequestTimeout = fields.Milliseconds("inbound.request_timeout_ms", wire.Inbound.RequestTimeoutMs, least: 0),
            ConcurrencyLimit = fields.Number("inbound.concurrency_limit", wire.Inbound.ConcurrencyLimit, 0, int.MaxValue),
            FindsConcurrencyLimit = wire.Inbound.FindsConcurrencyLimit,
            CallerPriority = [.. wire.Inbound.CallerPriority],
            IsPermissive = wire.Inbound.Permissive,
            ShedsCalls = wire.Inbound.ShedsCalls,
            IsGuarded = wire.Inbound.Guarded,
            IsPod = wire.Inbound.Pod,
            AcceptsAnyPort = wire.Inbound.AcceptsAnyPort,
            SecondaryAddress = wire.Inbound.SecondaryAddress,
            Ports =
            [
                .. wire.Inbound.Ports.Select(p => new InboundPort(
                    fields.Text("inbound.ports.sni", p.Sni),
                    fields.Port("inbound.ports.local_port", p.LocalPort),
                    fields.Protocol(p.Protocol))),
            ],
            Exposed =
            [
                .. wire.Inbound.Exposed.Select(e => new ExposePath
                {
                    ListenerPort = fields.Port("inbound.exposed.port", e.Port),
                    Path = fields.Path("inbound.exposed.path", e.Path),
                    LocalPathPort = fields.Port("inbound.exposed.local_port", e.LocalPort),
                    Protocol = e.Http2 ? Http2 : "",
                }),
            ],
        };
        return new ListenerResource(inbound, null, service)
        {
            UsesDirectory = wire.Inbound.Capture?.Directory == true,
            Exports = ExportsOf(wire),
        };
    }

    private static ListenerResource ReadOutbound(ResourceFields fields, string name, Listener wire)
    {
        var outbound = new OutboundListener
        {
            Name = name,
            Address = fields.Text("address", wire.Address),
            Port = fields.Port("port", wire.Port),
            Protocol = fields.Protocol(wire.Protocol),
            Cluster = fields.Text("outbound.cluster", wire.Outbound.Cluster),
            Normalization = ToModel(wire.Http),
        };
        return new ListenerResource(null, outbound, "");
    }

    internal static HttpRules? ToWire(RequestNormalization? rules) => rules is null ? null : new HttpRules
    {
        KeepPaths = rules.InsecureDisablePathNormalization,
        MergeSlashes = rules.MergeSlashes,
        EscapedSlashes = rules.PathWithEscapedSlashesAction,
        Underscores = rules.HeadersWithUnderscoresAction,
    };

    private static RequestNormalization? ToModel(HttpRules? rules) => rules is null ? null : new RequestNormalization
    {
        InsecureDisablePathNormalization = rules.KeepPaths,
        MergeSlashes = rules.MergeSlashes,
        PathWithEscapedSlashesAction = rules.EscapedSlashes,
        HeadersWithUnderscoresAction = rules.Underscores,
    };

    private static ImmutableArray<ServiceExport> ExportsOf(Listener wire) =>
        wire.Exports.Count == 0 ? [] : [.. wire.Exports.Select(export => new ServiceExport(export.Sni, export.Peer))];
}
