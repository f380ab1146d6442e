using System.Collections.Immutable;
using System.Net;
using System.Text;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries;

namespace Konsul.Mesh.Api.Features.Registration;

/// <summary>Converts a service request to a catalog instance. Every error names the field.</summary>
public static class ServiceTranslator
{
    private const int MaxMetaKeys = 64;
    private const int MaxMetaKeyLength = 128;
    private const int MaxMetaValueLength = 512;

    /// <returns>The instance with bare names, ready for <see cref="ServiceInstance.InNamespace"/>.</returns>
    public static ServiceInstance Translate(ServiceRequest body, string node, string ns)
    {
        if (body.Name.Length == 0)
            throw ApiException.BadRequest("Missing service name");

        // A mesh service's name is part of its identity. Other names are unrestricted, as in Consul, but DNS serves only valid host names.
        var inMesh = body.Kind != ServiceKind.Typical || body.Connect.Native || body.Connect.SidecarService is not null;
        Require(
            inMesh || ns.Length > 0 ? Names.CheckName(body.Name) : Names.CheckId(body.Name),
            $"Invalid service name: Name \"{JsonValues.Shown(body.Name)}\"");
        var id = body.Id.Length > 0 ? body.Id : body.Name;
        Require(Names.CheckId(id), "Invalid service ID: ID");
        CheckAddress("Address", body.Address);
        foreach (var (tag, address) in body.TaggedAddresses)
            CheckAddress($"TaggedAddresses.{tag}", address.Address);
        if (body.Locality is { Region.Length: 0, Zone.Length: > 0 })
            throw ApiException.BadRequest("Locality.Region is required when Locality.Zone is set");
        CheckMeta("Invalid Service Meta", body.Meta ?? ImmutableSortedDictionary<string, string>.Empty);

        var instance = new ServiceInstance
        {
            Node = node,
            Id = id,
            Name = body.Name,
            Kind = body.Kind,
            Tags = body.Tags ?? [],
            Address = body.Address,
            Port = body.Port,
            SocketPath = body.SocketPath,
            TaggedAddresses = body.TaggedAddresses,
            Meta = body.Meta ?? ImmutableSortedDictionary<string, string>.Empty,
            PassingWeight = body.Weights.Passing,
            WarningWeight = body.Weights.Warning,
            EnableTagOverride = body.EnableTagOverride,
            ConnectNative = body.Connect.Native,
            Locality = body.Locality,
        };
        return body.Kind == ServiceKind.Typical ? RefuseProxy(body, instance) : instance with { Proxy = Proxy(body, body.Kind, ns) };
    }

    /// <summary>Validates a proxy's settings; <paramref name="kind"/> determines the required fields.</summary>
    public static ProxyRegistration Proxy(ServiceRequest body, ServiceKind kind, string ns)
    {
        var proxy = body.Proxy;
        if (kind == ServiceKind.ConnectProxy)
        {
            Require(
                string.IsNullOrEmpty(proxy?.DestinationServiceName) ? "must be non-empty for Connect proxy services" : Names.CheckName(proxy.DestinationServiceName),
                "Proxy.DestinationServiceName");
            if (body.Port == 0 && body.SocketPath.Length == 0)
                throw ApiException.BadRequest("Port or SocketPath must be set for a Connect proxy");
        }

        return Registration(proxy, proxy?.DestinationServiceName ?? "", proxy?.DestinationServiceId ?? "", 0, ns);
    }

    public static ProxyRegistration Registration(ProxyRequest? proxy, string destinationName, string destinationId, int servicePort, string ns)
    {
        var upstreams = proxy?.UpstreamsIn(ns) ?? [];
        CheckUpstreams(upstreams);
        Require(proxy?.Mode is null or "" or "direct" or "transparent" ? null : "must be direct or transparent", "Proxy.Mode");
        var kept = proxy?.KeptIn(ns) ?? ImmutableSortedDictionary<string, string>.Empty;
        CheckExposed(kept.GetValueOrDefault(ExposedPaths.Field));
        var registration = new ProxyRegistration
        {
            DestinationServiceName = destinationName,
            DestinationServiceId = destinationId,
            LocalServiceAddress = proxy switch
            {
                { LocalServiceSocketPath: { Length: > 0 } path } => CheckSocket(path),
                { LocalServiceAddress: { Length: > 0 } address } => CheckLocal(address),
                _ => "127.0.0.1",
            },
            LocalServicePort = proxy is { LocalServicePort: > 0 } ? proxy.LocalServicePort : servicePort,
            Protocol = proxy?.Config?.Protocol ?? ServiceProtocol.Auto,
            Mode = proxy?.Mode ?? "",
            OutboundListenerPort = proxy?.TransparentProxy.OutboundListenerPort ?? 0,
            ConfigJson = proxy?.Config?.Json ?? "",
            Kept = kept,
            Upstreams = upstreams,
        };
        try
        {
            ProxyConfigRules.Check(registration);
            return registration;
        }
        catch (ConfigEntryException e)
        {
            throw ApiException.BadRequest(e.Message);
        }
    }

    public static void CheckMeta(string prefix, ImmutableSortedDictionary<string, string> meta)
    {
        if (meta.Count > MaxMetaKeys)
            throw ApiException.BadRequest($"{prefix}: Node metadata cannot contain more than {MaxMetaKeys} key/value pairs");
        foreach (var (key, value) in meta)
        {
            var wrong = key.Length is 0 or > MaxMetaKeyLength ? $"must have 1 to {MaxMetaKeyLength} characters"
                : !key.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.')
                    ? "may contain only letters, digits, '-', '_' and '.'"
                : value.Length > MaxMetaValueLength ? $"has a value of more than {MaxMetaValueLength} characters"
                : null;
            Require(wrong, $"{prefix}: key \"{JsonValues.Shown(key)}\"");
        }
    }

    /// <summary>An address that others are to connect to: an IP or a host name, never the wildcard.</summary>
    public static void CheckAddress(string field, string address)
    {
        if (address.Length == 0)
            return;
        if (IPAddress.TryParse(address, out var ip) && (ip.Equals(IPAddress.Any) || ip.Equals(IPAddress.IPv6Any)))
            throw ApiException.BadRequest($"Invalid service address: {field} must not be the unspecified address {address}");
        if (address.Length > Names.MaxIdLength || Uri.CheckHostName(address) == UriHostNameType.Unknown)
            throw ApiException.BadRequest($"Invalid service address: {field} \"{JsonValues.Shown(address)}\" is neither an IP address nor a host name");
    }

    private static ServiceInstance RefuseProxy(ServiceRequest body, ServiceInstance instance)
    {
        if (body.Proxy is { DestinationServiceName.Length: > 0 })
            throw ApiException.BadRequest("Proxy.DestinationServiceName requires Kind \"connect-proxy\"");
        return instance;
    }

    private static void CheckUpstreams(ImmutableArray<Upstream> upstreams)
    {
        var taken = new HashSet<(string, int)>();
        for (var i = 0; i < upstreams.Length; i++)
        {
            var (upstream, field) = (upstreams[i], $"Proxy.Upstreams[{i}]");
            var name = QualifiedName.NameOf(upstream.DestinationName);
            Require(Names.CheckName(name), $"{field}.DestinationName \"{JsonValues.Shown(name)}\"");
            Require(upstream.Datacenter.Length == 0 ? null : Names.CheckName(upstream.Datacenter), $"{field}.Datacenter");
            if (upstream.DestinationPeer is { } peer)
                Require(upstream.Datacenter.Length > 0 ? "excludes Datacenter" : PeeredName.CheckPeer(peer), $"{field}.DestinationPeer");
            if (upstream.LocalBindPort == 0)
                throw ApiException.BadRequest($"{field}.LocalBindPort must be set (1 to 65535)");
            Require(IPAddress.TryParse(upstream.LocalBindAddress, out _) ? null : "must be an IP address", $"{field}.LocalBindAddress");
            if (!taken.Add((upstream.LocalBindAddress, upstream.LocalBindPort)))
                throw ApiException.BadRequest(
                    $"{field}.LocalBindPort {upstream.LocalBindPort} is already used by another upstream of this proxy");
        }
    }

    private static void CheckExposed(string? json)
    {
        try
        {
            if (json is not null)
                ExposedPaths.Read(json, $"Proxy.{ExposedPaths.Field}");
        }
        catch (ConfigEntryException e)
        {
            throw ApiException.BadRequest(e.Message);
        }
    }

    /// <summary>Linux limits socket paths to 107 bytes.</summary>
    private static string CheckSocket(string path)
    {
        Require(path.StartsWith('/') && Encoding.UTF8.GetByteCount(path) <= 107 ? null : "must be an absolute path of at most 107 bytes", "Proxy.LocalServiceSocketPath");
        return path;
    }

    private static string CheckLocal(string address)
    {
        CheckAddress("Proxy.LocalServiceAddress", address);
        return address;
    }

    private static void Require(string? wrong, string what)
    {
        if (wrong is not null)
            throw ApiException.BadRequest($"{what} {wrong}");
    }
}
