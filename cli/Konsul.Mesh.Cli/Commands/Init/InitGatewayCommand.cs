using System.CommandLine;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Model;

namespace Konsul.Mesh.Cli.Commands.Init;

/// <summary>The gateway's token has its name and reads the catalog. A terminating one also stands for the services behind it.</summary>
internal static class InitGatewayCommand
{
    private const string Mesh = "mesh";
    private const string Terminating = "terminating";

    private static readonly Argument<string> Name = new("name") { Description = "[NAMESPACE/]NAME of the gateway and its config entry" };

    private static readonly Option<string> Kind =
        new Option<string>("--kind") { Description = "Kind of the gateway", Required = true }
            .AcceptOnlyFromAmong("ingress", Mesh, Terminating);

    private static readonly Option<string[]> Services = new("--for")
    {
        Description = "Terminating: a service without a sidecar that the gateway stands for; may be repeated",
        HelpName = "SERVICE",
    };

    private static readonly Option<string?> Listen = new("--listen")
    {
        Description = "Mesh and terminating: the address to listen on [default: 0.0.0.0:8443]",
        HelpName = "ADDR:PORT",
    };

    private static readonly Option<string?> WanAddress = new("--wan-address")
    {
        Description = "Mesh: where other datacenters reach the gateway [default: its host's address]",
        HelpName = "HOST[:PORT]",
    };

    public static Command Create(CliEnvironment environment) =>
        new Command("gateway", "Create a token for an ingress, mesh or terminating gateway, and write its files")
    {
        Name, Kind, Services, Listen, WanAddress, InitCommands.OutDir,
    }.Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var services = run.Value(Services) ?? [];
        if ((FindMistake(run, services) ?? MeshAccess.FindMistake(run.Settings)) is { } mistake)
            throw new CliException(CliExit.Usage, TableView.Printable(mistake));
        var files = new ProxyFiles(run, "gateway", run.Required(Name));
        var linked = services.Select(service => QualifiedName.Resolve(QualifiedName.NamespaceOf(files.Service), service));
        var access = await MeshAccess.CreateAsync(run, $"The gateway {files.Service}", [files.Service, .. linked], readsCatalog: true);

        List<string> options = [$"kind: {run.Value(Kind)}"];
        if (run.Value(Listen) is { } listen)
            options.Add($"listen: {GeneratedFiles.Quoted(listen)}");
        if (run.Value(WanAddress) is { } wan)
            options.Add($"wan_address: {GeneratedFiles.Quoted(wan)}");
        return files.Write(options, access);
    }

    private static string? FindMistake(Invocation run, string[] services)
    {
        var kind = run.Value(Kind);
        if (services.Prepend(run.Required(Name)).FirstOrDefault(name => QualifiedName.Check(name) is not null) is { } invalid)
            return $"the name \"{invalid}\" {QualifiedName.Check(invalid)}";
        if (kind == Terminating && services.Length == 0)
            return "a terminating gateway needs --for, once for each service that it stands for";
        if (kind != Terminating && services.Length > 0)
            return "--for requires --kind terminating";
        if (run.Value(WanAddress) is { } wan && (kind != Mesh || !InitCommands.IsAddress(wan, needsPort: false)))
            return kind == Mesh ? $"--wan-address must be HOST or HOST:PORT, got \"{wan}\"" : "--wan-address requires --kind mesh";
        if (run.Value(Listen) is not { } listen)
            return null;
        if (kind is not (Mesh or Terminating))
            return "an ingress gateway listens on the ports of its config entry, so it takes no --listen";
        return InitCommands.IsAddress(listen, needsPort: true) ? null : $"--listen must be ADDR:PORT, got \"{listen}\"";
    }
}
