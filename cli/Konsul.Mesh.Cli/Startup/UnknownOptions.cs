using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text.RegularExpressions;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Cli.Startup;

/// <summary>System.CommandLine takes an unknown option for an argument, and <c>-name</c> for <c>-n ame</c>.</summary>
internal static partial class UnknownOptions
{
    /// <summary>The error for the first one before <c>--</c>, or null. It omits the option's value, which may be a secret.</summary>
    public static string? Find(ParseResult parse, string[] arguments)
    {
        var known = NamesOf(parse.CommandResult.Command).ToList();
        var tokens = parse.Tokens.TakeWhile(token => token.Type != TokenType.DoubleDash).ToList();
        var split = arguments.TakeWhile(word => word != "--").Where(word => !tokens.Exists(token => token.Value == word))
            .Select(NameOf).Where(name => !known.Contains(name) && known.Contains("-" + name));
        var positional = parse.CommandResult.Children.OfType<ArgumentResult>().SelectMany(Candidates)
            .Where(token => tokens.Exists(before => ReferenceEquals(before, token))).Select(token => NameOf(token.Value));
        return split.Concat(positional).FirstOrDefault(name => name.Length > 0) is not { } unknown ? null
            : Spelling.Nearest("--" + unknown.TrimStart('-'), known, maxEdits: 2) is { } nearest
                ? $"unknown option \"{unknown}\" (did you mean {nearest}?)"
            : $"unknown option \"{unknown}\" (if it is an argument, put -- before it)";
    }

    /// <summary>Every spelling of the options of a command and of the commands above it.</summary>
    public static IEnumerable<string> NamesOf(Command command) =>
        command.Options.SelectMany(o => o.Aliases.Prepend(o.Name)).Concat(command.Parents.OfType<Command>().SelectMany(NamesOf));

    private static IEnumerable<Token> Candidates(ArgumentResult result) => result.Argument.Name switch
    {
        // What follows a program's name belongs to that program.
        "command" => result.Tokens.Take(1),

        // Stored data, such as -Xmx512m.
        "value" => result.Tokens.Where(token => token.Value.StartsWith("--", StringComparison.Ordinal)),
        _ => result.Tokens,
    };

    private static string NameOf(string word) => OptionName().Match(word).Value;

    [GeneratedRegex(@"\A--?[A-Za-z][\w-]*(?==|\z)")]
    private static partial Regex OptionName();
}
