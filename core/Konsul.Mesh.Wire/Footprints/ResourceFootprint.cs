using System.Text;
using System.Text.Json;
using Google.Protobuf;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Wire.V1;
using static Konsul.Mesh.Wire.Footprints.EncodedFields;
using Gateway = Konsul.Mesh.Wire.V1.Listener.Types.Gateway;

namespace Konsul.Mesh.Wire.Footprints;

/// <summary>Estimates the memory that a proxy needs for a resource, in bytes, without decoding it. Equal on servers and proxies.</summary>
/// <remarks>
/// A resource is held three times: encoded, as a model and compiled. That takes memory in proportion to its bytes, strings and nested
/// messages, so those are counted without regard to what they mean, and a new field is covered by itself. A field needs a term of its own
/// here only if it takes much more than its size suggests: a pattern, a part with state, or a product of two counts.
/// <c>LargestConfigurationTests</c> holds these figures to a real proxy under an enforced limit.
/// </remarks>
public static class ResourceFootprint
{
    /// <summary>The load statistics and dial target of an endpoint in use, beside the resources that list it.</summary>
    internal const int PerEndpoint = 640;

    /// <summary>Its name, its version and its places in the proxy's tables.</summary>
    private const int PerResource = 768;
    private const int PerByte = 6;
    private const int PerString = 96;
    private const int PerMessage = 224;

    /// <summary>Deeper than any message of the protocol.</summary>
    private const int MaxDepth = 12;

    /// <summary>A config entry that is sent as JSON is also parsed and validated.</summary>
    private const int PerJsonByte = 16;

    /// <summary>Its balancer, circuit breaker and metrics.</summary>
    private const int PerCluster = 12 * 1024;

    /// <summary>A listener's socket, queues and metrics, or a root's certificate in OpenSSL.</summary>
    private const int PerStatefulPart = 5 * 1024;

    /// <summary>A gateway indexes a route's rules for each of its hosts. Any change builds all indexes again beside the old ones.</summary>
    private const int PerHost = 2 * 768;
    private const int PerRuleOfHost = 2 * 224;

    public static long Of(ResourceType type, ByteString body)
    {
        var message = body.Memory;
        var extra = type switch
        {
            ResourceType.Cluster => PerCluster,
            ResourceType.Intentions => At(message, Intentions.CheckedFieldNumber).Append(message).Sum(OfIntentions),
            ResourceType.Listener => OfListener(message),
            ResourceType.RateLimits => OfRateLimits(message),
            ResourceType.RouteTable => OfRouteTable(message),
            ResourceType.TrustBundle => PerStatefulPart * CountRoots(message),
            _ => 0,
        };
        return PerResource + ((long)PerByte * body.Length) + OfField(message, depth: 0) + extra;
    }

    /// <summary>The encoding does not say whether a field is a string or a message. What reads as a message counts as one.</summary>
    private static long OfField(ReadOnlyMemory<byte> value, int depth)
    {
        var asMessage = (long)PerMessage;
        var fields = new EncodedFields(value);
        while (depth < MaxDepth && fields.MoveNext())
        {
            asMessage += OfField(fields.Value, depth + 1);
        }

        return fields.IsMalformed ? PerString : asMessage;
    }

    private static long CountRoots(ReadOnlyMemory<byte> bundle) =>
        At(bundle, TrustBundle.PeersFieldNumber).Append(bundle).Sum(own => At(own, TrustBundle.RootsFieldNumber).Count());

    private static long OfListener(ReadOnlyMemory<byte> listener)
    {
        int[] portLists =
        [
            Gateway.IngressFieldNumber, Gateway.EdgeIngressFieldNumber, Gateway.BasicAuthIngressFieldNumber,
        ];
        var ports = portLists.Max(list => At(listener, Listener.GatewayFieldNumber, list).Count());
        var exposed = At(listener, Listener.InboundFieldNumber, Listener.Types.Inbound.ExposedFieldNumber).Count();
        var providers = At(listener, Listener.GatewayFieldNumber, Gateway.TokenProvidersFieldNumber);
        var checks = At(listener, Listener.GatewayFieldNumber, Gateway.ChecksFieldNumber, AuthorizationCheck.ArgumentsFieldNumber);
        return (PerStatefulPart * (1L + ports + exposed)) + providers.Concat(checks).Sum(OfJson);
    }

    private static long OfIntentions(ReadOnlyMemory<byte> intentions)
    {
        int[] lists = [Intentions.Intentions_FieldNumber, Intentions.NamespacedIntentionsFieldNumber, Intentions.PeerIntentionsFieldNumber];
        var permissions = lists.SelectMany(list => At(intentions, list, Intention.PermissionsFieldNumber));
        var texts = permissions.SelectMany(permission => At(permission, Permission.PathFieldNumber)
            .Concat(At(permission, Permission.HeadersFieldNumber, NamedMatch.ValueFieldNumber)));
        var providers = At(intentions, Intentions.TokenProvidersFieldNumber);
        var checks = At(intentions, Intentions.ChecksFieldNumber, AuthorizationCheck.ArgumentsFieldNumber);
        return texts.Sum(OfTextMatch) + providers.Concat(checks).Sum(OfJson);
    }

    private static long OfRateLimits(ReadOnlyMemory<byte> limits)
    {
        var entries = At(limits, RateLimits.EntryFieldNumber).Concat(At(limits, RateLimits.InstanceEntryFieldNumber));
        return entries.Sum(OfJson) + At(limits, RateLimits.RoutesFieldNumber).Sum(OfRouteMatch);
    }

    private static long OfRouteTable(ReadOnlyMemory<byte> table)
    {
        var rules = At(table, RouteTable.RulesFieldNumber).ToList();
        var hosts = At(table, RouteTable.AttachmentFieldNumber).Sum(attachment =>
            (long)At(attachment, ListenerAttachment.ListenersFieldNumber).Count()
            * Math.Max(1, At(attachment, ListenerAttachment.HostnamesFieldNumber).Count()));
        return rules.Sum(OfRule) + (hosts * (PerHost + (PerRuleOfHost * rules.Count)));
    }

    private static long OfRule(ReadOnlyMemory<byte> rule)
    {
        for (var depth = 0; depth < MaxDepth && At(rule, RouteRule.GuardedFieldNumber).ToList() is [var guarded, ..]; depth++)
        {
            rule = guarded;
        }

        var rewrites = At(rule, RouteRule.ForwardFieldNumber, RouteForward.RegexRewriteFieldNumber, RegexRewrite.PatternFieldNumber);
        return At(rule, RouteRule.MatchFieldNumber).Sum(OfRouteMatch) + rewrites.Sum(OfPattern);
    }

    private static long OfRouteMatch(ReadOnlyMemory<byte> match) => At(match, RouteMatch.PathFieldNumber)
        .Concat(At(match, RouteMatch.HeadersFieldNumber, NamedMatch.ValueFieldNumber))
        .Concat(At(match, RouteMatch.QueryFieldNumber, NamedMatch.ValueFieldNumber))
        .Sum(OfTextMatch);

    private static long OfTextMatch(ReadOnlyMemory<byte> match) => At(match, TextMatch.RegexFieldNumber).Sum(OfPattern);

    /// <summary>Every pattern counts as that of a path, which takes more only if it spells an escape.</summary>
    private static long OfPattern(ReadOnlyMemory<byte> pattern) => PathPatterns.EstimateBytes(Encoding.UTF8.GetString(pattern.Span));

    /// <summary>Every field of a config entry that holds a pattern has a name that ends in Regex.</summary>
    private static long OfJson(ReadOnlyMemory<byte> json)
    {
        var bytes = (long)PerJsonByte * json.Length;
        var reader = new Utf8JsonReader(json.Span);
        try
        {
            var namesPattern = false;
            while (reader.Read())
            {
                bytes += namesPattern && reader.TokenType == JsonTokenType.String ? PathPatterns.EstimateBytes(reader.GetString()!) : 0;
                namesPattern = reader.TokenType == JsonTokenType.PropertyName
                    && reader.GetString()!.EndsWith("Regex", StringComparison.OrdinalIgnoreCase);
            }
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // Decoding the resource reports what is wrong with it.
        }

        return bytes;
    }
}
