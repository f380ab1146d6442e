using System.CommandLine;
using System.CommandLine.Help;
using Konsul.Mesh.Cli.Commands;
using Konsul.Mesh.Cli.Commands.Acl;
using Konsul.Mesh.Cli.Commands.Ca;
using Konsul.Mesh.Cli.Commands.Config;
using Konsul.Mesh.Cli.Commands.Connect;
using Konsul.Mesh.Cli.Commands.Datacenter;
using Konsul.Mesh.Cli.Commands.Diagnostics;
using Konsul.Mesh.Cli.Commands.Dns;
using Konsul.Mesh.Cli.Commands.Init;
using Konsul.Mesh.Cli.Commands.Inject;
using Konsul.Mesh.Cli.Commands.Intention;
using Konsul.Mesh.Cli.Commands.Kv;
using Konsul.Mesh.Cli.Commands.Lock;
using Konsul.Mesh.Cli.Commands.Login;
using Konsul.Mesh.Cli.Commands.Migrate;
using Konsul.Mesh.Cli.Commands.Peering;
using Konsul.Mesh.Cli.Commands.Proxy;
using Konsul.Mesh.Cli.Commands.Query;
using Konsul.Mesh.Cli.Commands.Raft;
using Konsul.Mesh.Cli.Commands.RateLimit;
using Konsul.Mesh.Cli.Commands.Rbac;
using Konsul.Mesh.Cli.Commands.Rollout;
using Konsul.Mesh.Cli.Commands.Route;
using Konsul.Mesh.Cli.Commands.Secret;
using Konsul.Mesh.Cli.Commands.Security;
using Konsul.Mesh.Cli.Commands.Service;
using Konsul.Mesh.Cli.Commands.Session;
using Konsul.Mesh.Cli.Commands.Snapshot;
using Konsul.Mesh.Cli.Commands.Traffic;
using Konsul.Mesh.Cli.Commands.Wait;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Cli.Startup;

/// <summary>Entry point: builds the command tree, parses the arguments and runs the selected command.</summary>
internal static class KonsulCtl
{
    public static async Task<int> RunAsync(string[] arguments, CliEnvironment environment, CancellationToken interrupt = default)
    {
        // "@name" is a value like any other, not a file of further arguments.
        var configuration = new ParserConfiguration { ResponseFileTokenReplacer = null };
        arguments = EnvoyBootstrapCommand.Respell(arguments);
        var parse = Root(environment).Parse(arguments is ["--version"] ? ["version"] : arguments, configuration);
        if (ServiceRegisterCommand.JoinTags(parse, arguments) is { } joined)
        {
            return await RunAsync(joined, environment, interrupt);
        }

        using var output = new StreamWriter(environment.Out, leaveOpen: true) { NewLine = "\n" };
        using var error = new StreamWriter(environment.Error, leaveOpen: true) { NewLine = "\n" };
        if (parse.Action is not HelpAction && (UnknownOptions.Find(parse, arguments) ?? ErrorOf(parse)) is { } what)
        {
            await error.WriteLineAsync(
                $"konsulctl: {TableView.Printable(Redactor.Redact(what))}; see {PathOf(parse.CommandResult.Command)} --help");
            return CliExit.Usage;
        }

        return await parse.InvokeAsync(new InvocationConfiguration
        {
            Output = output,
            Error = error,
            EnableDefaultExceptionHandler = false,

            // After a signal, lock must outlive its command.
            ProcessTerminationTimeout = parse.CommandResult.Command.Name == "lock" ? ProcessTree.Grace * 2 : TimeSpan.FromSeconds(2),
        }, interrupt);
    }

    private static string? ErrorOf(ParseResult parse) => parse.Errors.Count == 0 ? null
        : parse.UnmatchedTokens.Count > 0 ? $"unknown command, option or argument \"{parse.UnmatchedTokens[0]}\""
        : parse.Errors[0].Message.ReplaceLineEndings(" ").TrimEnd('.');

    private static string PathOf(Command command) =>
        command.Parents.OfType<Command>().FirstOrDefault() is { } parent ? $"{PathOf(parent)} {command.Name}" : command.Name;

    // Not a RootCommand, which would take its name from the executable file.
    public static Command Root(CliEnvironment environment)
    {
        var root = new Command("konsulctl", "Command-line client for Konsul Mesh")
        {
            new HelpOption(),
            ServiceCommands.Create(environment),
            IntentionCommands.Create(environment),
            CheckCommand.Create(environment),
            ExplainCommand.Create(environment),
            WaitCommand.Create(environment),
            StatCommand.Create(environment),
            EdgesCommand.Create(environment),
            TapCommand.Create(environment),
            KvCommands.Create(environment),
            SecretCommands.Create(environment),
            SessionCommands.Create(environment),
            LockCommand.Create(environment),
            ProxyCommands.Create(environment),
            RateLimitCommands.Create(environment),
            ConnectCommands.Create(environment),
            InjectCommand.Create(environment),
            CaCommands.Create(environment),
            SingleSignOnCommand.Create(environment),
            LogoutCommand.Create(environment),
            AclCommands.Create(environment),
            RbacCommands.Create(environment),
            SecurityCommands.Create(environment),
            InitCommands.Create(environment),
            RaftCommands.Create(environment),
            DatacenterCommands.Create(environment),
            PeeringCommands.Create(environment),
            ReplicationCommands.Create(environment),
            FeaturesCommand.Create(environment),
            LeaveCommand.Create(environment),
            SnapshotCommands.Create(environment),
            MigrateCommand.Create(environment),
            ConfigCommands.Create(environment),
            RolloutCommands.Create(environment),
            ValidateCommand.Create(environment),
            RouteCommands.Create(environment),
            QueryCommands.Create(environment),
            WatchCommand.Create(environment),
            DnsCommands.Create(environment),
            VersionCommand.Create(environment),
        };
        foreach (var option in GlobalOptions.All)
        {
            root.Options.Add(option);
        }

        return root;
    }
}
