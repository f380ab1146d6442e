using System.Collections.Immutable;
using System.Text;
using Google.Protobuf;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Wire.Mapping;

public static class RateLimitsMapping
{
    private const int MaxInstances = 1_000_000;

    public static RateLimits ToWire(string service, RateLimitPolicy policy) => new()
    {
        Entry = Entry(service, [.. policy.Limits.Select(limit => WithClientIp(limit, ClientIpKey.Name))]),
        ClientPrefixes = { PrefixesOf(policy.Limits) },
        Gateways = { policy.Gateways.Order(StringComparer.Ordinal) },
        InstanceEntry = Entry(service, policy.InstanceLimits),
        Instances = (uint)policy.Instances,
        Routes = { policy.Routes.Select(r => RouteMatchMapping.ToWire(r)) },
    };

    /// <summary>Returns an error, or null with <paramref name="policy"/> set.</summary>
    public static string? TryRead(string name, ByteString body, out RateLimitPolicy? policy)
    {
        policy = null;
        var fields = new ResourceFields(ResourceType.RateLimits, name);
        if (!fields.TryParse(RateLimits.Parser, body, out var wire))
        {
            return fields.Error;
        }

        var read = new RateLimitPolicy
        {
            Limits = [.. Limits(fields, "entry", wire.Entry).Select(limit => WithPrefix(fields, limit, wire))],
            Gateways = [.. wire.Gateways],
            InstanceLimits = Limits(fields, "instance entry", wire.InstanceEntry),
            Instances = fields.Number("instances", wire.Instances, 1, MaxInstances),
            Routes = [.. wire.Routes.Select(r => RouteMatchMapping.Read(fields, "routes", r)!)],
        };
        policy = fields.Good ? read : null;
        return fields.Error;
    }

    private static Dictionary<string, uint> PrefixesOf(ImmutableArray<RateLimitRule> limits) => limits
        .SelectMany(limit => limit.Key.Where(ClientIpKey.HasPrefix), (limit, part) => (limit.Name, Part: part))
        .ToDictionary(key => key.Name, key => (uint)ClientIpKey.PrefixLengthOf(key.Part)!.Value);

    private static RateLimitRule WithPrefix(ResourceFields fields, RateLimitRule limit, RateLimits wire)
    {
        if (!wire.ClientPrefixes.TryGetValue(limit.Name, out var sent))
        {
            return limit;
        }

        var length = fields.Number("client prefix", sent, ClientIpKey.MinPrefixLength, ClientIpKey.WholeAddress - 1);
        return WithClientIp(limit, $"{ClientIpKey.Name}/{length}");
    }

    private static RateLimitRule WithClientIp(RateLimitRule limit, string spelling) =>
        limit with { Key = [.. limit.Key.Select(part => ClientIpKey.PrefixLengthOf(part) is null ? part : spelling)] };

    private static string Entry(string service, ImmutableArray<RateLimitRule> limits) =>
        limits.IsEmpty ? "" : Encoding.UTF8.GetString(ConfigEntryWriter.ToBytes(new RateLimit { Name = service, Limits = limits }));

    private static ImmutableArray<RateLimitRule> Limits(ResourceFields fields, string field, string entry)
    {
        try
        {
            if (entry.Length == 0)
            {
                return [];
            }

            if (ConfigEntryReader.Read(Encoding.UTF8.GetBytes(entry)) is RateLimit read)
            {
                return read.Limits;
            }

            fields.Fail(field, "has the wrong config entry kind");
        }
        catch (ConfigEntryException e)
        {
            fields.Fail(field, $"is invalid: {e.Message}");
        }

        return [];
    }
}
