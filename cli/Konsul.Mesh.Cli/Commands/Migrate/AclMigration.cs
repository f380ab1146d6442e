using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.Cli.Commands.Migrate;

/// <summary>
/// Copies ACLs. Tokens keep their accessor and secret; policies and roles get new IDs and are linked by name. Whatever links to an
/// object that was not copied stays behind too: without it, or with the target's namesake, it would grant something else.
/// </summary>
internal sealed class AclMigration(Migration migration)
{
    private const string Policy = "policy";
    private const string Role = "role";
    private const string Token = "token";
    private const string Method = "auth-method";
    private const string Rule = "binding-rule";

    /// <summary>Objects that are identical at the source and the target.</summary>
    private readonly HashSet<(string Kind, string Name)> _copied = [];

    /// <summary>The kinds of which something was not copied.</summary>
    private readonly HashSet<string> _incomplete = [];

    public async Task RunAsync()
    {
        await CopyNamedAsync(Policy, "policies", "ID", PreparePolicy);
        await CopyNamedAsync(Role, "roles", "ID", GrantsProblem);
        await CopyTokensAsync();
        await CopyNamedAsync(Method, "auth-methods", "Name", MethodProblem);
        await CopyRulesAsync();
    }

    /// <summary>Spells the rules as the target stores them.</summary>
    /// <returns>Why the policy cannot be copied, or null.</returns>
    private static string? PreparePolicy(JsonObject policy)
    {
        try
        {
            var rules = AclRuleText.WithLineFeeds(policy.Text("Rules"));
            policy["Rules"] = AclRuleText.IsBlank(rules) ? AclRuleText.None : rules;
            return null;
        }
        catch (FormatException e)
        {
            return $"its rules are not supported: {e.Message}";
        }
    }

    private static string? MethodProblem(JsonObject method) => method switch
    {
        _ when method.Text("Type") is not ("jwt" or "kubernetes" or "oidc") => $"the type \"{method.Text("Type")}\" is not supported",
        _ when method.ContainsKey("NamespaceRules") => "NamespaceRules are not supported",
        _ when method["Config"].Text("ServiceAccountJWT") == AclRecords.Hidden => "its secret is hidden; the source token needs acl:write",
        _ => null,
    };

    private static string UnsupportedTemplate(string name) => $"the templated policy \"{name}\" is not supported";

    private string? Missing(string kind, string name) =>
        _copied.Contains((kind, name)) ? null : $"it depends on {kind} \"{name}\", which was not copied";

    private string? GrantsProblem(JsonObject record) =>
        record.Items("Policies").Where(p => !AclRecords.IsBuiltIn(p)).Select(p => Missing(Policy, p.Text("Name")))
            .Concat(record.Items("Roles").Select(r => Missing(Role, r.Text("Name"))))
            .Concat(record.Items("TemplatedPolicies").Select(t => t.Text("TemplateName")).Where(t => !AclTemplate.All.ContainsKey(t))
                .Select(UnsupportedTemplate))
            .FirstOrDefault(problem => problem is not null);

    private string? TokenProblem(JsonObject token) => token switch
    {
        _ when token.ContainsKey("AuthMethod") => $"it was issued by auth method \"{token.Text("AuthMethod")}\"; log in again",
        _ when token.ContainsKey("Rules") || token.IsTrue("Legacy") => "it is a legacy token with its own rules; upgrade it in Consul",
        _ when token.Text("SecretID") is "" or AclRecords.Hidden => "its secret is hidden; the source token needs acl:write",
        _ => GrantsProblem(token),
    };

    /// <summary>A name with <c>${…}</c> can bind to any role or policy.</summary>
    private string? RuleProblem(JsonObject rule)
    {
        var (type, name) = (rule.Text("BindType"), rule.Text("BindName"));
        if (type == "templated-policy" && !AclTemplate.All.ContainsKey(name))
        {
            return UnsupportedTemplate(name);
        }

        return Missing(Method, rule.Text("AuthMethod"))
            ?? (!_incomplete.Contains(type) || _copied.Contains((type, name)) ? null
                : name.Contains("${", StringComparison.Ordinal) ? $"it could bind to a {type} that was not copied"
                : Missing(type, name));
    }

    /// <returns>No source objects if either side cannot be listed.</returns>
    private async Task<(List<JsonObject> Source, List<JsonObject> Target)> ListAsync(string kind, string plural)
    {
        var (source, complete) = await migration.ListSourceAsync(kind, $"/v1/acl/{plural}");
        var target = source.Count == 0 ? [] : await migration.ListTargetAsync(kind, $"/v1/acl/{plural}");
        if (!complete || target is null)
        {
            _incomplete.Add(kind);
        }

        return target is null ? ([], []) : (source, target);
    }

    /// <summary>Lists leave out a policy's rules, an auth method's configuration and, in older Consul releases, a token's secret.</summary>
    private async Task<JsonObject?> ReadAsync(HttpApi api, string kind, string name, JsonObject listed, string idField)
    {
        if (kind == Role || (listed.ContainsKey("SecretID") && !listed.IsTrue("Legacy")))
        {
            return AclRecords.Portable(listed);
        }

        var (response, refusal) = await migration.GetAsync(api, $"/v1/acl/{kind}/{ApiPath.Segment(listed.Text(idField))}");
        if (response is { IsFound: true })
        {
            if (response.Object().Text("TokenNameFormat") is not ("" or AclAuthMethod.DefaultTokenNameFormat))
            {
                migration.Report.Warn($"the TokenNameFormat of {kind} \"{name}\" is not copied, because tokens have no name at the target");
            }

            return AclRecords.Portable(response.Object());
        }

        var place = api == migration.Source ? "in Consul" : "at the target";
        Skip(kind, name, $"cannot read it {place}: {refusal?.Message ?? "not found"}");
        return null;
    }

    private async Task CopyNamedAsync(string kind, string plural, string idField, Func<JsonObject, string?> check)
    {
        var (source, target) = await ListAsync(kind, plural);

        // Names are unique without regard to case.
        var present = target.ToLookup(t => t.Text("Name"), StringComparer.OrdinalIgnoreCase);
        foreach (var listed in source.Where(s => !AclRecords.IsBuiltIn(s)))
        {
            var name = listed.Text("Name");
            if (await ReadAsync(migration.Source, kind, name, listed, idField) is not { } record || Refuse(kind, name, check(record)))
            {
                continue;
            }

            if (present[name].FirstOrDefault() is not { } namesake)
            {
                await WriteAsync(kind, name, record, null);
            }
            else if (await ReadAsync(migration.Target, kind, name, namesake, idField) is { } old)
            {
                var difference = AclRecords.Difference(AclRecords.AsShownByTarget(record, old), old);
                await ReplaceAsync(kind, name, record, namesake.Text(idField), difference);
            }
        }
    }

    private async Task CopyTokensAsync()
    {
        var (source, target) = await ListAsync(Token, "tokens");
        var (byAccessor, bySecret) = (target.ToLookup(t => t.Text("AccessorID")), target.ToLookup(t => t.Text("SecretID")));
        foreach (var listed in source.Where(t => !(AclRecords.ExpirationOf(t) <= migration.Now)))
        {
            var id = listed.Text("AccessorID");
            if (await ReadAsync(migration.Source, Token, id, listed, "AccessorID") is not { } token
                || Refuse(Token, id, TokenProblem(token)))
            {
                continue;
            }

            if (byAccessor[id].Select(AclRecords.Portable).FirstOrDefault() is { } old)
            {
                // Every cluster has the anonymous token. While it grants nothing, there is nothing to lose.
                var anonymous = id == AclToken.AnonymousId;
                var difference = anonymous ? AclRecords.Difference(token, old, "Description") : AclRecords.Difference(token, old);
                await (anonymous && difference is not null && old.All(p => p.Key is "AccessorID" or "SecretID" or "Description")
                    ? WriteAsync(Token, id, token, id)
                    : ReplaceAsync(Token, id, token, id, difference));
            }
            else if (bySecret[token.Text("SecretID")].Select(AclRecords.Portable).FirstOrDefault() is { } twin)
            {
                // Typically both clusters were started with the same initial management token.
                var difference = AclRecords.Difference(token, twin, "AccessorID", "Description");
                var reason = $"token {twin.Text("AccessorID")} at the target has the same secret";
                migration.Report.Add(
                    Token, id, difference is null ? Outcome.Unchanged : Outcome.Conflict,
                    difference is null ? reason : $"{reason} but differs in {difference}");
            }
            else if (!Refuse(Token, id, Guid.TryParseExact(token.Text("SecretID"), "D", out _) ? null : "its secret is not a UUID"))
            {
                await WriteAsync(Token, id, token, null);
            }
        }
    }

    /// <summary>A binding rule has no name, and its ID cannot be chosen: it is the same rule if it binds the same thing.</summary>
    private async Task CopyRulesAsync()
    {
        static string Binding(JsonObject rule) => new JsonArray(
            rule.Text("AuthMethod"), rule.Text("BindType"), rule.Text("BindName"), rule["BindVars"].Text("Name")).ToJsonString();

        var (source, target) = await ListAsync(Rule, "binding-rules");
        var present = target.ToLookup(Binding);
        foreach (var rules in source.GroupBy(Binding))
        {
            // Rules with equal selectors pair up first. A rule left over at the target is an earlier version of one left over here.
            var spare = present[rules.Key].Where(old => rules.All(r => r.Text("Selector") != old.Text("Selector"))).ToList();
            foreach (var rule in rules.DistinctBy(r => r.Text("Selector")).Select(AclRecords.Portable))
            {
                var name = $"{rule.Text("AuthMethod")}/{rule.Text("BindType")}/{rule.Text("BindName")}";
                if (Refuse(Rule, name, RuleProblem(rule)))
                {
                    continue;
                }

                var same = present[rules.Key].FirstOrDefault(r => r.Text("Selector") == rule.Text("Selector"));
                if ((same ?? spare.FirstOrDefault()) is { } old)
                {
                    spare.Remove(old);
                    await ReplaceAsync(Rule, name, rule, old.Text("ID"), AclRecords.Difference(rule, AclRecords.Portable(old)));
                }
                else
                {
                    await WriteAsync(Rule, name, rule, null);
                }
            }
        }
    }

    private async Task ReplaceAsync(string kind, string name, JsonObject record, string id, string? difference)
    {
        if (migration.ShouldReplace(kind, name, difference))
        {
            await WriteAsync(kind, name, record, id);
        }
        else
        {
            Track(kind, name, difference is null);
        }
    }

    private async Task WriteAsync(string kind, string name, JsonObject record, string? id)
    {
        var path = id is null ? $"/v1/acl/{kind}" : $"/v1/acl/{kind}/{ApiPath.Segment(id)}";
        var body = Encoding.UTF8.GetBytes(record.ToJsonString());
        if (!Refuse(kind, name, await migration.PredictRefusalAsync(kind, body)))
        {
            Track(kind, name, await migration.WriteAsync(kind, name, id is not null, path, body));
        }
    }

    private bool Refuse(string kind, string name, string? problem)
    {
        if (problem is not null)
        {
            Skip(kind, name, problem);
        }

        return problem is not null;
    }

    private void Skip(string kind, string name, string reason)
    {
        migration.Report.Skip(kind, name, reason);
        _incomplete.Add(kind);
    }

    private void Track(string kind, string name, bool copied) => _ = copied ? _copied.Add((kind, name)) : _incomplete.Add(kind);
}
