using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.Acl;

/// <summary>
/// Reads a policy's rules, in HCL or JSON: <c>key_prefix "app/" { policy = "read" }</c>, <c>operator = "write"</c>. What Consul's paid
/// editions add (namespaces, partitions, sentinel) is refused like any other unknown word.
/// </summary>
public static class AclRuleParser
{
    private const string PrefixSuffix = "_prefix";
    private static readonly JsonDocumentOptions Strict = new() { AllowDuplicateProperties = false, MaxDepth = 8 };

    private static readonly Dictionary<string, AclResource> Named = new(StringComparer.Ordinal)
    {
        ["agent"] = AclResource.Agent,
        ["event"] = AclResource.Event,
        ["key"] = AclResource.Key,
        ["node"] = AclResource.Node,
        ["query"] = AclResource.Query,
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

    /// <exception cref="FormatException">Says what is wrong, and where it can.</exception>
    public static ImmutableArray<AclRule> Parse(string text)
    {
        try
        {
            return Rules(text.AsSpan().TrimStart().StartsWith("{") ? (JsonObject)JsonNode.Parse(text, documentOptions: Strict)! : HclParser.Parse(text, Gather));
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

        // Who may see a service may see who calls it; to change that has to be granted.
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
