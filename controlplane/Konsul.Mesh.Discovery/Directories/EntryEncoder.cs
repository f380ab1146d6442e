using System.Buffers.Binary;
using System.Net;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text;
using Google.Protobuf;
using Konsul.Mesh.Discovery.Resources;
using Konsul.Mesh.Wire.Directories;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Discovery.Directories;

/// <summary>Packs the resources of one service into a directory entry.</summary>
internal static class EntryEncoder
{
    /// <summary>So that a change of a large service decodes only the part that changed.</summary>
    private static readonly ConditionalWeakTable<EncodedResource, DirectoryResource> Parts = [];

    /// <param name="cluster">The service's own cluster.</param>
    public static DirectoryEntry Encode(string service, string cluster, IReadOnlyList<string> hosts, ResourceSet resources)
    {
        var (clusters, endpoints) = (Sorted(ResourceType.Cluster), Sorted(ResourceType.Endpoints));
        var body = new ServiceResources
        {
            Clusters = { clusters.Select(c => new DirectoryResource { Name = c.Name, Body = c.Wire.Body }) },
            Hosts = { hosts },
        };
        if (resources.Of(ResourceType.RouteTable).TryGetValue(cluster, out var table))
            body.RouteTable = table.Wire.Body;

        var config = Hash(body.ToByteArray());
        body.Endpoints = endpoints[0].Wire.Body;
        var decoded = clusters.ConvertAll(c => Cluster.Parser.ParseFrom(c.Wire.Body));
        var addresses = decoded.SelectMany(c => c.ManualAddresses.Concat(c.ManualPorts).Append(c.VirtualAddress))
            .Concat(decoded.Select(c => c.UnmeshedPods).OfType<UnmeshedPods>().SelectMany(AddressesOf));
        var versions = endpoints.Select(e => $"{e.Name} {e.Version} {e.IsPlaceholder}");
        return new DirectoryEntry
        {
            Service = service,
            Version = Hash(Encoding.UTF8.GetBytes($"{service} {config} {string.Join(' ', versions)}")),
            ConfigVersion = unchecked((uint)config),
            Keys = { hosts.Select(DirectoryKey.Of), KeysOf(addresses.Concat(AddressesOf(endpoints[0]))) },
            Resources = body.ToByteString(),
            Parts = { endpoints.Skip(1).Select(e => Parts.GetValue(e, PartOf)) },
            Preload = decoded.Exists(c => c.HealthCheck is not null),
        };

        List<EncodedResource> Sorted(ResourceType type) =>
            [.. resources.Of(type).Values.OrderBy(r => r.Name != cluster).ThenBy(r => r.Name, StringComparer.Ordinal)];
    }

    private static DirectoryResource PartOf(EncodedResource endpoints) => new()
    {
        Name = endpoints.Name,
        Body = endpoints.Wire.Body,
        Keys = { KeysOf(AddressesOf(endpoints)) },
        Placeholder = endpoints.IsPlaceholder,
    };

    /// <summary>The addresses of instances that a captured connection may name.</summary>
    private static IEnumerable<string> AddressesOf(EncodedResource resource)
    {
        var endpoints = Endpoints.Parser.ParseFrom(resource.Wire.Body);
        return endpoints.Endpoints_.Concat(endpoints.DirectOnly).Where(e => e.DirectPort > 0 || e.Pod is not null)
            .SelectMany(e => (string[])[e.Address, e.SecondaryAddress, .. e.Pod?.ExternalAddresses.Split(',') ?? []]);
    }

    private static IEnumerable<string> AddressesOf(UnmeshedPods pods) =>
        pods.Addresses.Concat(pods.Endpoints.SelectMany(e => e.Pod?.ExternalAddresses.Split(',') ?? []));

    /// <param name="addresses">With or without a port.</param>
    private static IEnumerable<uint> KeysOf(IEnumerable<string> addresses) => addresses
        .Select(text => IPEndPoint.TryParse(text, out var parsed) ? parsed.Address : null).OfType<IPAddress>()
        .Select(DirectoryKey.Of).Distinct();

    private static ulong Hash(byte[] bytes) => BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(bytes));
}
