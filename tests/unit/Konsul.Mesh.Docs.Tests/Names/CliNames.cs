using System.CommandLine;
using Konsul.Mesh.Docs.Tests.Commands;

namespace Konsul.Mesh.Docs.Tests.Names;

/// <summary>The commands and flags in konsulctl's command tree, in every spelling.</summary>
internal static class CliNames
{
    /// <summary>Lists a global flag once, at the command that declares it.</summary>
    public static IEnumerable<string> Declared() =>
        Commands().SelectMany(found => Flags(found.Path, found.Command.Options).Prepend($"command {found.Path}"));

    /// <summary>A flag that moves from a command to one above it still works there.</summary>
    public static IEnumerable<string> InheritedFlags() => Commands().SelectMany(found => Flags(found.Path, Inherited(found.Command)));

    private static IEnumerable<(string Path, Command Command)> Commands() => Walk(UsageChecker.Cli.Name, UsageChecker.Cli);

    private static IEnumerable<(string Path, Command Command)> Walk(string path, Command command)
    {
        var below =
            from child in command.Subcommands
            from name in child.Aliases.Prepend(child.Name)
            from found in Walk($"{path} {name}", child)
            select found;
        return below.Prepend((path, command));
    }

    private static IEnumerable<Option> Inherited(Command command) =>
        command.Parents.OfType<Command>().SelectMany(parent => parent.Options.Where(option => option.Recursive).Concat(Inherited(parent)));

    private static IEnumerable<string> Flags(string path, IEnumerable<Option> options) =>
        options.SelectMany(option => option.Aliases.Prepend(option.Name)).Select(name => $"flag {path} {name}");
}
