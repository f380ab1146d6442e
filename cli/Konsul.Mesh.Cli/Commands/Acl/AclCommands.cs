using System.CommandLine;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Proxies;
using Konsul.Mesh.Contracts.Routes;

namespace Konsul.Mesh.Cli.Commands.Acl;

internal static class AclCommands
{
    private const int ListedProxies = 5;

    private static readonly Option<string?> Secret = new("--secret")
    {
        Description = "Secret ID of the bootstrap token [default: random]",
        HelpName = "UUID",
    };

    private static readonly AclField[] Grants =
    [
        AclField.Links("--policy-name", "Policies", "Policy to attach, by name or ID"),
        AclField.Pairs("--service-identity", "ServiceIdentities", "Service identity to attach", "SERVICE[:DATACENTER]", static (name, dc) =>
            dc is null ? new JsonObject { ["ServiceName"] = name } : new JsonObject { ["ServiceName"] = name, ["Datacenters"] = new JsonArray(dc) }),
        AclField.Pairs("--node-identity", "NodeIdentities", "Node identity to attach", "NODE:DATACENTER", static (name, dc) =>
            new JsonObject { ["NodeName"] = name, ["Datacenter"] = dc ?? "" }),
        AclField.Pairs(
            "--templated-policy", "TemplatedPolicies", "Templated policy to attach", "TEMPLATE[:NAME]", static (template, name) =>
            name is null ? new JsonObject { ["TemplateName"] = template }
                : new JsonObject { ["TemplateName"] = template, ["TemplateVariables"] = new JsonObject { ["Name"] = name } }),
    ];

    public static AclResourceCommands Token { get; } = new(
        "token", "tokens", "Manage ACL tokens", "AccessorID", ["AccessorID", "Description", "Policies", "Roles", "ServiceIdentities"],
        [
            AclField.Text("--description", "Description", "Human-readable description"),
            .. Grants,
            AclField.Links("--role-name", "Roles", "Role to attach, by name or ID"),
            AclField.Text("--ttl", "ExpirationTTL", "Lifetime of the token, at least 1m (create only)"),
            AclField.Text("--accessor", "AccessorID", "Accessor ID of the token (create only)"),
            AclField.Text("--secret", "SecretID", "Secret ID of the token (create only)"),
            AclField.Flag("--local", "Local", "Make the token valid in this datacenter only"),
        ])
    { FindDeletionWarning = DescribeProxiesWithTokenAsync };

    public static AclResourceCommands Policy { get; } = new(
        "policy", "policies", "Manage ACL policies", "ID", ["Name", "ID", "Description"],
        [
            AclField.Text("--name", "Name", "Unique name"),
            AclField.Text("--description", "Description", "Human-readable description"),
            AclField.Content("--rules", "Rules", "Policy rules in HCL or JSON"),
        ])
    { HasNames = true };

    public static AclResourceCommands Role { get; } = new(
        "role", "roles", "Manage ACL roles", "ID", ["Name", "ID", "Policies", "Description"],
        [
            AclField.Text("--name", "Name", "Unique name"),
            AclField.Text("--description", "Description", "Human-readable description"),
            .. Grants,
        ])
    { HasNames = true };

    public static AclResourceCommands AuthMethod { get; } = new(
        "auth-method", "auth-methods", "Manage ACL auth methods", "Name", ["Name", "Type", "Description"],
        [
            AclField.Text("--name", "Name", "Unique name"),
            AclField.Text("--type", "Type", "Auth method type: jwt, kubernetes, ldap or oidc"),
            AclField.Text("--display-name", "DisplayName", "Name on the web UI's sign-in button"),
            AclField.Text("--description", "Description", "Human-readable description"),
            AclField.Text("--max-token-ttl", "MaxTokenTTL", "Lifetime of the tokens it creates"),
            AclField.Text("--token-locality", "TokenLocality", "Scope of the tokens it creates: local or global"),
            AclField.Json("--config", "Config", "Whole configuration of the auth method"),
        ]);

    public static AclResourceCommands BindingRule { get; } = new(
        "binding-rule", "binding-rules", "Manage ACL binding rules", "ID", ["ID", "AuthMethod", "BindType", "BindName", "Selector"],
        [
            AclField.Text("--method", "AuthMethod", "Name of the auth method"),
            AclField.Text("--description", "Description", "Human-readable description"),
            AclField.Text("--selector", "Selector", "Filter expression over the verified identity [default: match all]"),
            AclField.Text("--bind-type", "BindType", "Binding type: service, node, role, policy or templated-policy"),
            AclField.Text("--bind-name", "BindName", "Name to bind; ${...} interpolates identity attributes"),
            AclField.Json("--bind-vars", "BindVars", "Templated policy variables ({\"Name\":\"...\"})"),
        ]);

    public static Command Create(CliEnvironment environment) => new("acl", "Manage ACL tokens, policies, roles and auth methods")
    {
        new Command("bootstrap", "Bootstrap the ACL system and create the initial management token") { Secret }
            .Runs(environment, BootstrapAsync),
        LoginCommand.Create(environment),
        new Command("logout", "Destroy the current token, which must come from acl login").Runs(environment, LogoutAsync),
        Token.Create(environment),
        Policy.Create(environment),
        Role.Create(environment),
        AuthMethod.Create(environment),
        BindingRule.Create(environment),
    };

    private static async Task<string?> DescribeProxiesWithTokenAsync(Invocation run, string accessor)
    {
        IReadOnlyList<ProxyConnection> proxies;
        try
        {
            var response = await run.Api.GetAsync($"{ProxyRoutes.List.Path}?ns=*", run.Cancellation);
            proxies = response.IsFound ? response.Read(MeshJson.Default.IReadOnlyListProxyConnection) : [];
        }
        catch (CliException)
        {
            // A leaked token must be deleted regardless.
            return null;
        }

        var users = proxies.Where(proxy => proxy.TokenAccessor == accessor).Select(proxy => $"{proxy.ProxyId} on {proxy.Node}").ToList();
        var more = users.Count > ListedProxies ? $" and {users.Count - ListedProxies} more" : "";
        return users.Count == 0
            ? null
            : "these proxies still used the token, and get no updates or certificates until they have another: "
                + TableView.Printable(string.Join(", ", users.Take(ListedProxies))) + more;
    }

    private static async Task<CommandResult> BootstrapAsync(Invocation run)
    {
        var body = new JsonObject();
        if (run.Value(Secret) is { } secret)
        {
            body["BootstrapSecret"] = secret;
        }

        return Token.Shown((await run.Api.PutAsync("/v1/acl/bootstrap", body, run.Cancellation)).Object());
    }

    private static async Task<CommandResult> LogoutAsync(Invocation run)
    {
        await run.Api.PostAsync("/v1/acl/logout", run.Cancellation);
        var saved = new SavedTokens(run.Settings.Addresses, run.Environment);
        if (run.Settings.Token is null && saved.Find(run.Settings.Datacenter) is { } login)
            saved.Remove(login);
        return new CommandResult { Message = "Logged out." };
    }
}
