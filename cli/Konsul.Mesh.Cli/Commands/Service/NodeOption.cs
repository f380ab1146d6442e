using System.CommandLine;
using Konsul.Mesh.Model;

namespace Konsul.Mesh.Cli.Commands.Service;

/// <summary><c>--node</c>: the host that owns a registration, so that equal IDs on two hosts are two instances.</summary>
internal static class NodeOption
{
    public static Option<string?> Option { get; } = new("--node")
    {
        Description = "Node of the instance; an agent always uses its own [default: the host name]",
        HelpName = "NAME",
    };

    public static void Apply(Invocation run)
    {
        var node = run.Value(Option) ?? Names.OfHost(Environment.MachineName);
        run.Api.Node = Names.CheckName(node) is { } reason ? throw new CliException(CliExit.Usage, $"--node {reason}") : node;
    }
}
