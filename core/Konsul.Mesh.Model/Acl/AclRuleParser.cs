using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.Acl;

/// <summary>
/// Reads a policy's rules, in HCL or JSON: <c>key_prefix "app/" { policy = "read" }</c>, <c>operator = "write"</c>. Service, key and
/// session rules may be nested in <c>namespace</c> and <c>namespace_prefix</c> blocks. Partitions and Sentinel are not supported.
/// </summary>
public static class AclRuleParser
{
    private const string PrefixSuffix = "_prefix";

    /// <summary>Implied by the management policy, whose text is part of the state digest and so cannot change.</summary>
    private const string AllSecrets = """secret_prefix "" { policy = "write" } database_prefix "" { policy = "write" }""";

    private static readonly JsonDocumentOptions Strict = new() { AllowDuplicateProperties = false, MaxDepth = 12 };

    private static readonly Dictionary<string, AclResource> Named = new(StringComparer.Ordinal)
    {
        ["agent"] = AclResource.Agent,
        ["database"] = AclResource.Database,
        ["event"] = AclResource.Event,
        ["key"] = AclResource.Key,
        ["node"] = AclResource.Node,
        ["query"] = AclResource.Query,
        ["secret"] = AclResource.Secret,
        ["service"] = AclResource.Service,
        ["session"] = AclResource.Session,
    };

    private static readonly Dictionary<string, AclResource> ClusterWide = new(StringComparer.Ordinal)
    {
        ["acl"] = AclResource.Acl,
        ["keyring"] = AclResource.Keyring,
        ["mesh"] = AclResource.Mesh,
        ["operator"] = AclResource.Operator,
        ["peering"] = AclResource.Peering,
    };

    /// <exception cref="FormatException">The rules are invalid; the message gives the position if known.</exception>
    public static ImmutableArray<AclRule> Parse(string text) => Read(text, Rules);

    /// <exception cref="FormatException">The policy's rules are invalid.</exception>
    public static ImmutableArray<AclRule> Parse(AclPolicy policy) => AclPolicy.BuiltIns.Any(p => p.Id == policy.Id)
        ? [.. Parse(policy.Id == AclPolicy.GlobalManagementId ? policy.Rules + AllSecrets : policy.Rules)
            .Select(rule => rule with { IsGlobal = true })]
        : Parse(policy.Rules);

    private static bool IsNamespace(string word) => word is "namespace" or "namespace_prefix";

    private static T Read<T>(string text, Func<JsonObject, T> read)
    {
        try
        {
            var isJson = text.AsSpan().TrimStart().StartsWith("{");
            return read(isJson ? (JsonObject)JsonNode.Parse(text, documentOptions: Strict)! : HclParser.Parse(text, Gather));
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw new FormatException(e.Message, e);
        }
    }

    private static ImmutableArray<AclRule> Rules(JsonObject tree)
    {
        var rules = ImmutableArray.CreateBuilder<AclRule>();
        foreach (var (word, values) in tree)
        {
            foreach (var value in All(values))
            {
                if (ClusterWide.TryGetValue(word, out var whole))
                    rules.Add(new AclRule(whole, "", IsPrefix: true, Level(whole, word, value)));
                else if (IsNamespace(word))
                    AddNamespaces(rules, word, value);
                else
                    AddNamed(rules, word, value);
            }
        }

        return rules.DrainToImmutable();
    }

    /// <summary>Rules that come twice are both kept; later the stricter one counts.</summary>
    private static void Gather(JsonObject body, string name, JsonNode? value)
    {
        if (body[name] is JsonArray before)
            before.Add(value);
        else
            body[name] = new JsonArray(value);
    }

    private static IEnumerable<JsonNode?> All(JsonNode? values) => values is JsonArray list ? list : Enumerable.Repeat(values, 1);

    private static void AddNamespaces(ImmutableArray<AclRule>.Builder rules, string word, JsonNode? value)
    {
        var usage = $"{word} requires a name and a block, for example: {word} \"prod\" {{ service \"api\" {{ policy = \"read\" }} }}";
        foreach (var (name, blocks) in value as JsonObject ?? throw new FormatException(usage))
        {
            var scope = new AclScope(name, IsPrefix: word != "namespace");
            if (Names.CheckName(scope.IsPrefix ? name + "x" : name) is { } reason)
                throw new FormatException($"{word} \"{name}\" {reason}");
            var nested = ImmutableArray.CreateBuilder<AclRule>();
            foreach (var (inner, values) in All(blocks).SelectMany(block => block as JsonObject ?? throw new FormatException(usage)))
            {
                if (inner is not ("service" or "service_prefix" or "key" or "key_prefix" or "session" or "session_prefix"))
                    throw new FormatException($"{word} \"{name}\" may contain only service, key and session rules, not \"{inner}\"");
                foreach (var rule in All(values))
                    AddNamed(nested, inner, rule);
            }

            rules.AddRange(nested.Select(rule => rule with { Scope = scope }));
        }
    }

    private static void AddNamed(ImmutableArray<AclRule>.Builder rules, string word, JsonNode? value)
    {
        var isPrefix = word.EndsWith(PrefixSuffix, StringComparison.Ordinal);
        if (!Named.TryGetValue(isPrefix ? word[..^PrefixSuffix.Length] : word, out var resource))
            throw new FormatException($"unknown ACL resource \"{word}\"");
        if (value is not JsonObject named)
            throw new FormatException($"{word} requires a name and a block, for example: {word} \"name\" {{ policy = \"read\" }}");
        foreach (var (name, blocks) in named)
        {
            foreach (var block in All(blocks))
                AddRule(rules, resource, $"{word} \"{name}\"", name, isPrefix, block as JsonObject);
        }
    }

    private static void AddRule(ImmutableArray<AclRule>.Builder rules, AclResource resource, string rule, string name, bool isPrefix, JsonObject? block)
    {
        AclLevel? policy = null, intentions = null;
        foreach (var (word, value) in block ?? throw new FormatException($"{rule} requires a block with a policy"))
        {
            var single = value is JsonArray { Count: 1 } list ? list[0] : value;
            if (word == "policy")
                policy = Level(resource, rule, single);
            else if (word == "intentions" && resource == AclResource.Service)
                intentions = Level(AclResource.Intention, $"intentions of {rule}", single);
            else
                throw new FormatException($"{rule} has an unknown field \"{word}\"");
        }

        var level = policy ?? throw new FormatException($"{rule} has no policy");
        rules.Add(new AclRule(resource, name, isPrefix, level));

        // Service access implies intention read; intention write must be granted explicitly.
        if (resource == AclResource.Service)
            rules.Add(new AclRule(AclResource.Intention, name, isPrefix, intentions ?? (level == AclLevel.Deny ? AclLevel.Deny : AclLevel.Read)));
    }

    private static AclLevel Level(AclResource resource, string rule, JsonNode? value) =>
        (value is JsonValue text && text.TryGetValue<string>(out var word) ? word : null) switch
        {
            "deny" => AclLevel.Deny,
            "read" => AclLevel.Read,
            "list" when resource == AclResource.Key => AclLevel.List,
            "write" => AclLevel.Write,
            _ => throw new FormatException($"{rule} must be \"read\", {(resource == AclResource.Key ? "\"list\", " : "")}\"write\" or \"deny\""),
        };
}
