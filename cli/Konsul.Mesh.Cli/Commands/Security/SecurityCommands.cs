using System.CommandLine;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Routes;

namespace Konsul.Mesh.Cli.Commands.Security;

/// <summary>The settings that all servers of a datacenter enforce, whatever their own options say.</summary>
internal static class SecurityCommands
{
    private static readonly Option<string?> Acl = Choice("--acl", "Turn ACLs off, or on with this default policy", "off", "allow", "deny");

    private static readonly Option<string?> KeyListPolicy =
        Choice("--key-list-policy", "Whether listing keys requires key:list", "true", "false");

    private static readonly Option<string?> DefaultIntention =
        Choice("--default-intention-policy", "What happens to a call that no intention matches", "allow", "deny");

    private static readonly Option<string?>[] Settings = [Acl, KeyListPolicy, DefaultIntention];

    public static Command Create(CliEnvironment environment) => new("security", "Show and change the settings that protect a datacenter")
    {
        new Command("show", "Show whether ACLs are on, and the default policies").Runs(environment, ShowAsync),
        new Command("set", "Change them on all servers at once; a value must not be weaker than any server's options")
        {
            Acl, KeyListPolicy, DefaultIntention,
        }.Runs(environment, SetAsync),
    };

    private static Option<string?> Choice(string name, string description, params string[] words) =>
        new Option<string?>(name) { Description = description, HelpName = string.Join('|', words) }.AcceptOnlyFromAmong(words);

    private static async Task<CommandResult> ShowAsync(Invocation run) =>
        ResultOf(await run.Api.GetAsync($"{SecurityRoutes.Read.Path}?ns=default", run.Cancellation));

    private static async Task<CommandResult> SetAsync(Invocation run)
    {
        var changes = Settings.Where(option => run.Value(option) is not null)
            .Select(option => $"{option.Name.TrimStart('-')}={run.Value(option)}")
            .ToList();
        if (changes.Count == 0)
        {
            throw new CliException(CliExit.Usage, "nothing to change: specify --acl, --key-list-policy or --default-intention-policy");
        }

        return ResultOf(await run.Api.PutAsync($"{SecurityRoutes.Change.Path}?ns=default&{string.Join('&', changes)}", run.Cancellation));
    }

    private static CommandResult ResultOf(ApiResponse response)
    {
        if (!response.IsFound)
        {
            throw new CliException(CliExit.Failed, "the server has no cluster-wide security settings; upgrade it to 0.6.0");
        }

        var report = response.Read(MeshJson.Default.SecurityReport);
        string[] row = [report.Acl, report.KeyListPolicy ? "true" : "false", report.DefaultIntentionPolicy];
        return new CommandResult
        {
            Data = response.Json(),
            Table = TableView.Of(["ACL", "KEY LIST POLICY", "DEFAULT INTENTION POLICY"], [row]),
        };
    }
}
