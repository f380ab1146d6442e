using System.Collections.Immutable;
using System.Net;
using Google.Protobuf;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Wire.V1;
using Cluster = Konsul.Mesh.Model.Snapshots.Cluster;
using OutsideRules = Konsul.Mesh.Model.Snapshots.OutsideRules;
using UnmeshedPods = Konsul.Mesh.Model.Snapshots.UnmeshedPods;

namespace Konsul.Mesh.Wire.Mapping;

public static class ClusterMapping
{
    private const uint MaxConnectTimeoutMs = 10 * 60 * 1000;

    public static V1.Cluster ToWire(Cluster cluster) => new()
    {
        Service = QualifiedName.NameOf(cluster.Service),
        Namespace = QualifiedName.Split(cluster.Service) is (not Names.DefaultNamespace and var ns, _) ? ns : "",
        Datacenter = cluster.Datacenter,
        Peer = cluster.Peer,
        Sni = cluster.Sni,
        Identity = cluster.Identity.ToString(),
        Protocol = ProtocolMapping.ToWire(cluster.Protocol),
        ConnectTimeoutMs = (uint)cluster.ConnectTimeout.TotalMilliseconds,
        Balancing = BalancingMapping.ToWire(cluster.Balancing),
        OutlierDetection = ResilienceMapping.ToWire(cluster.OutlierDetection),
        Limits = ResilienceMapping.ToWire(cluster.Limits),
        HealthCheck = ResilienceMapping.ToWire(cluster.HealthCheck),
        Failover = { cluster.Failover },
        AllowsAllRequests = cluster.AllowsAllRequests,
        Destination = cluster.Destination is { } destination ? CaptureMapping.ToWire(destination) : null,
        VirtualAddress = cluster.VirtualAddress?.ToString() ?? "",
        ManualAddresses = { cluster.ManualAddresses.Select(a => a.ToString()) },
        ManualPorts = { cluster.ManualPorts.Select(p => p.ToString()) },
        UnmeshedPods = cluster.UnmeshedPods is { } pods ? ToWire(pods) : null,
        Outside = ToWire(cluster.Outside),
        BackendTls = ToWire(cluster.BackendTls),
    };

    /// <summary>Returns an error, or null with <paramref name="cluster"/> set.</summary>
    public static string? TryRead(string name, ByteString body, out Cluster? cluster)
    {
        cluster = null;
        var fields = new ResourceFields(ResourceType.Cluster, name);
        if (!fields.TryParse(V1.Cluster.Parser, body, out var wire))
        {
            return fields.Error;
        }

        if (!SpiffeId.TryParse(wire.Identity, out var identity) || identity.Service is null)
        {
            fields.Fail("identity", "is not a service SPIFFE ID");
            return fields.Error;
        }

        if (wire.ConnectTimeoutMs is 0 or > MaxConnectTimeoutMs)
        {
            fields.Fail("connect_timeout_ms", $"must be between 1 and {MaxConnectTimeoutMs}");
        }

        if (!IPAddress.TryParse(wire.VirtualAddress, out var address) && wire.VirtualAddress.Length > 0)
        {
            fields.Fail("virtual_address", "is not an IP address");
        }

        if (wire.ManualAddresses.Any(a => !IPAddress.TryParse(a, out _)))
        {
            fields.Fail("manual_addresses", "contains an invalid IP address");
        }

        var ports = ReadPorts(fields, "manual_ports", wire.ManualPorts);
        var ns = wire.Namespace.Length == 0 ? "" : fields.Name("namespace", wire.Namespace);
        var read = new Cluster
        {
            Name = name,
            Service = QualifiedName.Of(ns, fields.Name("service", wire.Service)),
            Datacenter = fields.Name("datacenter", wire.Datacenter),
            Peer = wire.Peer,
            Sni = fields.Text("sni", wire.Sni),
            Identity = identity,
            Protocol = fields.Protocol(wire.Protocol),
            ConnectTimeout = TimeSpan.FromMilliseconds(wire.ConnectTimeoutMs),
            Balancing = BalancingMapping.Read(fields, wire.Balancing),
            OutlierDetection = ResilienceMapping.Read(fields, wire.OutlierDetection),
            Limits = ResilienceMapping.Read(fields, wire.Limits),
            HealthCheck = ResilienceMapping.Read(fields, wire.HealthCheck),
            Failover = wire.Failover.Count == 0 ? [] : [.. wire.Failover.Select(other => fields.Text("failover", other))],
            AllowsAllRequests = wire.AllowsAllRequests,
            Destination = wire.Destination is { } destination ? CaptureMapping.Read(fields, destination) : null,
            VirtualAddress = address,
            ManualAddresses = wire.ManualAddresses.Count == 0 ? [] : [.. wire.ManualAddresses.Select(a => IPAddress.TryParse(a, out var manual) ? manual : IPAddress.None)],
            ManualPorts = ports,
            UnmeshedPods = wire.UnmeshedPods is { } pods ? Read(fields, name, pods) : null,
            Outside = Read(wire.Outside),
            BackendTls = Read(wire.BackendTls),
        };
        cluster = fields.Good ? read : null;
        return fields.Error;
    }

    private static V1.OutsideRules? ToWire(OutsideRules? rules) => rules is null ? null : new()
    {
        CaFile = rules.CaFile,
        CertFile = rules.CertFile,
        KeyFile = rules.KeyFile,
        Sni = rules.Sni,
        KeepHost = rules.KeepHost,
        CaPem = rules.CaPem,
        SystemRoots = rules.UsesSystemRoots,
        SubjectAltNames = { rules.SubjectAltNames.Split(' ', StringSplitOptions.RemoveEmptyEntries) },
    };

    private static OutsideRules? Read(V1.OutsideRules? wire) => wire is null ? null : new()
    {
        CaFile = wire.CaFile,
        CertFile = wire.CertFile,
        KeyFile = wire.KeyFile,
        Sni = wire.Sni,
        KeepHost = wire.KeepHost,
        CaPem = wire.CaPem,
        UsesSystemRoots = wire.SystemRoots,
        SubjectAltNames = string.Join(' ', wire.SubjectAltNames),
    };

    private static V1.UnmeshedPods ToWire(UnmeshedPods pods) => new()
    {
        Addresses = { pods.Addresses.Select(address => address.ToString()) },
        Endpoints = { EndpointsMapping.ToWire(pods.Endpoints).Endpoints_ },
    };

    private static UnmeshedPods Read(ResourceFields fields, string name, V1.UnmeshedPods pods) => new(
        ReadPorts(fields, "unmeshed_pods.addresses", pods.Addresses),
        EndpointsMapping.Read(fields, name, [.. pods.Endpoints], ready: pods.Endpoints.Count));

    private static ImmutableArray<IPEndPoint> ReadPorts(ResourceFields fields, string field, IEnumerable<string> texts)
    {
        var ports = texts.Select(text => IPEndPoint.TryParse(text, out var port) && port.Port > 0 ? port : null).ToList();
        if (ports.Contains(null))
        {
            fields.Fail(field, "contains an invalid IP:PORT pair");
        }

        return ports.Count == 0 ? [] : [.. ports.OfType<IPEndPoint>()];
    }
}
