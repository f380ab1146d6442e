using System.Text;

namespace Konsul.Mesh.Hosting.Options;

/// <summary>Renders <c>--help</c>.</summary>
internal static class HelpText
{
    private const int Width = 100;
    private const int Column = 34;

    public static string Of(OptionSchema schema, string verb)
    {
        var command = schema.Verbs.FirstOrDefault(v => v.Name == verb);
        var needsCommand = command is null && schema.Verbs.Count > 0;
        var text = new StringBuilder();
        Wrap(text, "", $"{schema.Program}: {command?.Help ?? schema.Summary}".Split(' '));
        text.Append($"\nUsage: {schema.Program}{(needsCommand ? " COMMAND" : command is null ? "" : $" {verb}")} [options]\n");
        if (needsCommand)
        {
            Section(text, "Commands", schema.Verbs.Select(v => (v.Name, v.Help.Split(' '))));
        }
        else if (command is { Options.Count: > 0 })
        {
            Section(text, $"Options of {verb}", command.Options.Select(Row));
        }

        Section(
            text,
            schema.Verbs.Count > 0 ? "Common options" : "Options",
            [.. schema.Common.Select(Row), ("-h, --help", ["Show this help"]), ("--version", ["Show the version"])]);
        text.Append("""

            Every option is also an environment variable and a key in the --config file: --log-level is
            KONSUL_LOG_LEVEL and log_level. A flag overrides a variable, and a variable overrides the file.

            """);
        return text.Append(needsCommand ? $"Run \"{schema.Program} COMMAND --help\" for the options of a command.\n" : "").ToString();
    }

    /// <summary>The flag with a placeholder for its value.</summary>
    public static string Usage(OptionSpec option) => $"--{option.Name} {option.Placeholder ?? PlaceholderOf(option)}".TrimEnd();

    private static (string Term, string[] Words) Row(OptionSpec option) => (Usage(option),
    [
        .. option.Help.Split(' '),
        .. option.Aliases.Select(alias => $"(alias --{alias})"),
        .. option.EnvironmentAliases.Except([option.EnvironmentName]).Select(variable => $"(also ${variable})"),
        .. option.Default is { Length: > 0 } and not "false" ? [$"(default {option.Default})"] : Array.Empty<string>(),
    ]);

    private static void Section(StringBuilder text, string title, IEnumerable<(string Term, string[] Words)> rows)
    {
        text.Append($"\n{title}:\n");
        foreach (var (term, words) in rows)
        {
            var fits = term.Length + 4 <= Column;
            text.Append(fits ? "" : $"  {term}\n");
            Wrap(text, (fits ? $"  {term}" : "").PadRight(Column), words);
        }
    }

    /// <summary>Continuation lines are indented by the length of <paramref name="prefix"/>.</summary>
    private static void Wrap(StringBuilder text, string prefix, string[] words)
    {
        var line = prefix + words[0];
        foreach (var word in words.Skip(1))
        {
            if (line.Length + 1 + word.Length > Width)
            {
                text.Append(line).Append('\n');
                line = new string(' ', prefix.Length) + word;
            }
            else
            {
                line += " " + word;
            }
        }

        text.Append(line).Append('\n');
    }

    private static string PlaceholderOf(OptionSpec option) => option.Kind switch
    {
        OptionKind.Flag => "",
        OptionKind.Integer => "N",
        OptionKind.Duration => "DURATION",
        OptionKind.HostPort => "HOST:PORT",
        OptionKind.List => "A,B,…",
        OptionKind.Choice => string.Join('|', option.Choices),
        _ => "TEXT",
    };
}
