using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Wire.V1;
using IngressHost = Konsul.Mesh.Model.Snapshots.IngressHost;
using IngressPort = Konsul.Mesh.Model.Snapshots.IngressPort;

namespace Konsul.Mesh.Wire.Mapping;

public static class GatewayMapping
{
    /// <summary>Limits the memory that a server can make a gateway use.</summary>
    private const int MaxPorts = 1000;

    private const int MaxHosts = 100_000;

    public static Listener ToWire(Gateway gateway, string service) => new()
    {
        Address = gateway.Address,
        Port = (uint)gateway.Port,
        Gateway = new Listener.Types.Gateway
        {
            Service = service,
            Ingress = { ServedPorts(gateway).Select(ToWire) },
            Names = { gateway.Names },
            Outside = { gateway.Outside },
            PassesOn = gateway.PassesOn,
            TokenProviders = { JwtProviderMapping.ToWire(gateway.TokenProviders) },
        }.Guard(gateway.Checks),
        Http = ListenerMapping.ToWire(gateway.Normalization),
        Place = LocalityMapping.ToWire(gateway.Place),
        AccessLog = AccessLogMapping.ToWire(gateway.AccessLogs),
    };

    /// <summary>External authorization can check only requests, so a gateway with checks serves no TCP or TLS listener.</summary>
    private static IEnumerable<IngressPort> ServedPorts(Gateway gateway) => gateway.Checks.Count == 0
        ? gateway.Ingress
        : gateway.Ingress.Where(port => port.Protocol != Model.Catalog.ServiceProtocol.Tcp)
            .Select(port => port with { Listeners = port.Listeners.RemoveAll(listener => !listener.IsHttp()) });

    private static List<V1.IngressPort> Replace(IEnumerable<V1.IngressPort> ports, IReadOnlyCollection<V1.IngressPort> replacements)
    {
        var replaced = replacements.Select(port => port.Port).ToHashSet();
        return [.. ports.Where(port => !replaced.Contains(port.Port)), .. replacements];
    }

    internal static Gateway Read(ResourceFields fields, Listener wire, RequestNormalization? normalization)
    {
        var checks = ExternalCheckMapping.Unguard(wire.Gateway);
        var ports = Replace(Replace(wire.Gateway.Ingress, wire.Gateway.EdgeIngress), wire.Gateway.BasicAuthIngress);
        fields.Service("gateway.service", wire.Gateway.Service);
        if (ports.Count > MaxPorts || ports.Sum(p => p.Hosts.Count + p.GuardedHosts.Count) > MaxHosts)
        {
            fields.Fail("gateway.ingress", $"has more than {MaxPorts} ports or {MaxHosts} hosts");
        }

        return new Gateway
        {
            Address = fields.Text("address", wire.Address),
            Port = fields.Number("port", wire.Port, 0, 65535),
            Ingress = [.. ports.Select(p => Read(fields, p))],
            Outside = [.. wire.Gateway.Outside.Select(c => fields.Text("gateway.outside", c))],
            PassesOn = wire.Gateway.PassesOn,
            Normalization = normalization,
            Checks = checks,
            Names = [.. wire.Gateway.Names.Select(n => fields.Visible("gateway.names", n))],
            Place = LocalityMapping.Read(fields, wire.Place),
            AccessLogs = AccessLogMapping.ToModel(wire.AccessLog),
            TokenProviders = [.. JwtProviderMapping.Read(fields, wire.Gateway.TokenProviders)],
        };
    }

    private static V1.IngressPort ToWire(IngressPort port) => new()
    {
        Port = (uint)port.Port,
        Protocol = ProtocolMapping.ToWire(port.Protocol),
        Tls = port.Tls is { } tls
            ? new ServerTls
            {
                CertFile = tls.CertFile,
                KeyFile = tls.KeyFile,
                MinVersion = tls.TlsMinVersion,
                MaxVersion = tls.TlsMaxVersion,
                CipherSuites = { tls.CipherSuites },
                ClientCaFile = tls.ClientCaFile,
                AllowUnverifiedClients = tls.AllowUnverifiedClients,
            }
            : null,
        Hosts = { port.Hosts.Where(h => h.Permission is null).Select(ToWire) },
        GuardedHosts = { port.Hosts.Where(h => h.Permission is not null).Select(ToWire) },
        Listeners = { port.Listeners.Select(ToWire) },
    };

    private static NamedListener ToWire(GatewayListener listener) => new()
    {
        Name = listener.Name,
        Hostname = listener.Hostname,
        CertFiles = { listener.CertFiles },
        Protocol = listener.Protocol,
        ClientCaFile = listener.ClientCaFile,
        AllowUnverifiedClients = listener.AllowUnverifiedClients,
    };

    private static GatewayListener Read(NamedListener wire, int port) => new()
    {
        Name = wire.Name,
        Port = port,
        Hostname = wire.Hostname,
        CertFiles = [.. wire.CertFiles],
        Protocol = wire.Protocol,
        ClientCaFile = wire.ClientCaFile,
        AllowUnverifiedClients = wire.AllowUnverifiedClients,
    };

    private static V1.IngressHost ToWire(IngressHost host) => new()
    {
        Host = host.Host,
        Cluster = host.Cluster,
        CertFile = host.CertFile,
        KeyFile = host.KeyFile,
        RequestHeaders = RouteActionMapping.ToWire(host.RequestHeaders),
        ResponseHeaders = RouteActionMapping.ToWire(host.ResponseHeaders),
        Permission = host.Permission is { } permission ? PermissionMapping.ToWire(permission) : null,
        Edge = EdgeMapping.ToWire(host.Edge),
    };

    private static IngressPort Read(ResourceFields fields, V1.IngressPort wire)
    {
        var at = $"gateway.ingress {wire.Port}";
        var protocol = fields.Protocol(wire.Protocol);
        var isTcp = protocol == Model.Catalog.ServiceProtocol.Tcp;
        if (wire.Listeners.Count > 0 && wire.Hosts.Count + wire.GuardedHosts.Count != 1)
        {
            fields.Fail(at, "has listeners and must have exactly one host");
        }

        if (isTcp && (wire.Hosts.Count != 1 || wire.GuardedHosts.Count > 0))
        {
            fields.Fail(at, "is TCP and must have exactly one host");
        }

        if (wire.GuardedHosts.Any(h => h.Permission is null) || wire.Hosts.Any(h => h.Permission is not null))
        {
            fields.Fail($"{at}: host", "must have a permission if and only if it is in guarded_hosts");
        }

        return new IngressPort(fields.Port(at, wire.Port), protocol, Read(fields, at, wire.Tls),
        [
            .. wire.Hosts.Concat(wire.GuardedHosts).Select(h => Read(fields, at, h)),
        ])
        {
            Listeners = wire.Listeners.Count == 0 ? [] : [.. wire.Listeners.Select(listener => Read(listener, (int)wire.Port))],
        };
    }

    private static IngressHost Read(ResourceFields fields, string at, V1.IngressHost wire)
    {
        if (wire.CertFile.Length > 0 != wire.KeyFile.Length > 0)
        {
            fields.Fail($"{at}: host", "must have a certificate and a key, or neither");
        }

        return new IngressHost(fields.Visible($"{at}: host", wire.Host), fields.Text($"{at}: cluster", wire.Cluster))
        {
            CertFile = wire.CertFile,
            KeyFile = wire.KeyFile,
            RequestHeaders = RouteActionMapping.Read(fields, $"{at}: request_headers", wire.RequestHeaders),
            ResponseHeaders = RouteActionMapping.Read(fields, $"{at}: response_headers", wire.ResponseHeaders),
            Permission = wire.Permission is { } permission ? PermissionMapping.ToModel(permission) : null,
            Edge = EdgeMapping.Read(fields, $"{at}: edge", wire.Edge),
        };
    }

    private static GatewayTls? Read(ResourceFields fields, string at, ServerTls? wire)
    {
        if (wire is not null && wire.CertFile.Length > 0 != wire.KeyFile.Length > 0)
        {
            fields.Fail($"{at}: tls", "must have a certificate and a key, or neither");
        }

        return wire is null ? null : new GatewayTls
        {
            Enabled = true,
            CertFile = wire.CertFile,
            KeyFile = wire.KeyFile,
            TlsMinVersion = wire.MinVersion,
            TlsMaxVersion = wire.MaxVersion,
            CipherSuites = [.. wire.CipherSuites],
            ClientCaFile = wire.ClientCaFile,
            AllowUnverifiedClients = wire.AllowUnverifiedClients,
        };
    }
}
