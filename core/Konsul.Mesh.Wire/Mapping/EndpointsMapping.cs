using System.Collections.Immutable;
using Google.Protobuf;
using Konsul.Mesh.Wire.V1;
using Endpoint = Konsul.Mesh.Model.Snapshots.Endpoint;

namespace Konsul.Mesh.Wire.Mapping;

public static class EndpointsMapping
{
    public const int MaxWeight = 65535;

    /// <param name="endpoints">A cluster's endpoints, or one shard of them.</param>
    /// <param name="parts">See <see cref="EndpointsResource.Parts"/>.</param>
    public static Endpoints ToWire(IEnumerable<Endpoint> endpoints, int parts = 0)
    {
        var wire = new Endpoints { Parts = (uint)parts };
        foreach (var e in endpoints)
        {
            if (e.Gateways.Length > 0 && wire.Endpoints_.Count == 0)
            {
                wire.Endpoints_.Add(e.Gateways.Split(' ').Select(gateway => GatewayOf(gateway, e.Identities)));
                wire.FarGateways = e.FarGateways;
            }

            (e.Gateways.Length > 0 ? wire.BehindGateways : e.IsDirectOnly ? wire.DirectOnly : wire.Endpoints_).Add(new V1.Endpoint
            {
                Id = e.Id,
                Address = e.Address,
                Port = (uint)e.Port,
                Weight = (uint)e.Weight,
                Region = e.Region,
                Zone = e.Zone,
                DirectPort = (uint)e.DirectPort,
                SecondaryAddress = e.SecondaryAddress,
                Silent = e.IsSilent,
                Plaintext = e.IsPlaintext,
                Native = e.IsNative,
                InProcess = e.IsInProcess,
                Held = e.IsHeld,
                TrialPercent = (uint)e.TrialPercent,
                Pod = PodEndpointMapping.ToWire(e.Pod),
                Identities = { e.Identities.Split(',', StringSplitOptions.RemoveEmptyEntries) },
            });
        }

        return wire;
    }

    /// <summary>Returns an error, or null with <paramref name="endpoints"/> set. An empty list is valid.</summary>
    public static string? TryRead(string name, ByteString body, out EndpointsResource? endpoints)
    {
        endpoints = null;
        var fields = new ResourceFields(ResourceType.Endpoints, name);
        if (!fields.TryParse(Endpoints.Parser, body, out var wire))
        {
            return fields.Error;
        }

        var count = wire.Endpoints_.Count + wire.DirectOnly.Count;
        if (wire.Parts != 0 && (!EndpointParts.IsValidCount((int)Math.Min(wire.Parts, int.MaxValue)) || count > 0))
        {
            fields.Fail("parts", "must be a power of two and cannot be combined with inline endpoints");
        }

        var read = Read(fields, name, [.. wire.Endpoints_, .. wire.DirectOnly], ready: wire.Endpoints_.Count);
        if (wire.BehindGateways.Count > 0 && wire.Endpoints_.Count > 0)
        {
            if (read.Any(gateway => gateway.Address.Contains(' ')))
            {
                fields.Fail("endpoints", "has a gateway address with a space");
            }

            var gateways = string.Join(' ', read.Select(gateway => gateway.Authority()));
            var instances = Read(fields, name, [.. wire.BehindGateways], wire.BehindGateways.Count);
            read = [.. instances.Select(e => e with { Gateways = gateways, FarGateways = wire.FarGateways })];
        }

        // It goes into the grpc-message header.
        var reason = wire.EmptyReason.Length > 200 || wire.EmptyReason.AsSpan().ContainsAnyExceptInRange(' ', '~') ? "" : wire.EmptyReason;
        endpoints = fields.Good ? new EndpointsResource(read, (int)wire.Parts, reason) : null;
        return fields.Error;
    }

    private static V1.Endpoint GatewayOf(string authority, string identities)
    {
        var (address, port) = Endpoint.Split(authority);
        return new V1.Endpoint
        {
            Id = authority,
            Address = address,
            Port = (uint)port,
            Weight = 1,
            Identities = { identities.Split(',', StringSplitOptions.RemoveEmptyEntries) },
        };
    }

    internal static ImmutableArray<Endpoint> Read(ResourceFields fields, string name, V1.Endpoint[] wire, int ready)
    {
        var read = ImmutableArray.CreateBuilder<Endpoint>(wire.Length);
        var ids = new HashSet<string>(wire.Length, StringComparer.Ordinal);
        foreach (var endpoint in wire)
        {
            var field = $"endpoint \"{endpoint.Id}\"";
            if (!ids.Add(fields.Text("endpoints.id", endpoint.Id)))
            {
                fields.Fail(field, "is a duplicate");
            }

            if (!EndpointParts.Belongs(name, endpoint.Id))
            {
                fields.Fail(field, "belongs to another part");
            }

            if (endpoint.Weight is 0 or > MaxWeight)
            {
                fields.Fail($"{field}: weight", $"must be between 1 and {MaxWeight}");
            }

            read.Add(new Endpoint(
                endpoint.Id,
                fields.Text($"{field}: address", endpoint.Address),
                fields.Port($"{field}: port", endpoint.Port),
                (int)endpoint.Weight)
            {
                Region = endpoint.Region,
                Zone = endpoint.Zone,
                DirectPort = endpoint.DirectPort == 0 ? 0 : fields.Port($"{field}: direct_port", endpoint.DirectPort),
                SecondaryAddress = endpoint.SecondaryAddress,

                // One behind gateways is in their list even if it is held.
                IsDirectOnly = read.Count >= ready || endpoint.Held,
                IsSilent = endpoint.Silent,
                IsPlaintext = endpoint.Plaintext,
                IsNative = endpoint.Native,
                IsInProcess = endpoint.InProcess,
                IsHeld = endpoint.Held,
                TrialPercent = (int)Math.Min(endpoint.TrialPercent, 100),

                // Most pods of a service are alike, and share one object.
                Pod = read.Count > 0 && Equals(wire[read.Count - 1].Pod, endpoint.Pod)
                    ? read[^1].Pod
                    : PodEndpointMapping.ToModel(endpoint.Pod),
                Identities = string.Join(',', endpoint.Identities.Select(i => fields.Name($"{field}: identities", i))),
            });
        }

        return read.DrainToImmutable();
    }
}
