using System.Collections.Immutable;
using System.Text;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;

namespace Konsul.Mesh.Server.Configuration;

/// <summary>The command that prints the key-encryption keys.</summary>
/// <param name="Arguments">The program and its arguments.</param>
/// <param name="Timeout">For one run.</param>
internal sealed record KekCommandSettings(ImmutableArray<string> Arguments, TimeSpan Timeout)
{
    private static readonly TimeSpan MaxTimeout = TimeSpan.FromMinutes(10);

    public static OptionSpec[] Options { get; } =
    [
        OptionSpec.Secret("ca-kek-command",
            "Program and arguments that print the key-encryption key in base64, instead of --ca-kek-file; runs without a shell"),
        OptionSpec.Duration("ca-kek-command-timeout", "Maximum time for one run of --ca-kek-command", "30s"),
    ];

    /// <returns>Null without a command.</returns>
    /// <exception cref="StartupException">Usage (64).</exception>
    public static KekCommandSettings? From(OptionValues values)
    {
        if (values.TextOrNull("ca-kek-command") is not { } command)
            return values.IsSet("ca-kek-command-timeout") ? throw Usage("--ca-kek-command-timeout requires --ca-kek-command") : null;
        if (values.TextOrNull("ca-kek-file") is not null)
            throw Usage("--ca-kek-command cannot be used with --ca-kek-file");
        var timeout = values.Duration("ca-kek-command-timeout");
        return timeout > TimeSpan.Zero && timeout <= MaxTimeout
            ? new KekCommandSettings(Split(command), timeout)
            : throw Usage("--ca-kek-command-timeout must be greater than 0 and at most 10m");
    }

    /// <summary>Splits at whitespace outside single or double quotes. Nothing is expanded or escaped.</summary>
    private static ImmutableArray<string> Split(string command)
    {
        var (words, word, start) = (new List<string>(), new StringBuilder(), -1);
        var text = command + " ";
        char? quote = null;
        foreach (var (i, c) in text.Index())
        {
            if (quote is null && char.IsWhiteSpace(c))
            {
                // Passed on as an argument, a pipe would leave its first program's output to be taken for the key.
                if (start >= 0 && text[start..i] is "|" or "||" or "&&" or ";" or "<" or ">")
                    throw Usage($"--ca-kek-command runs without a shell: to use \"{word}\", run a script or sh -c '...'");
                if (start >= 0)
                    words.Add(word.ToString());
                (word.Length, start) = (0, -1);
                continue;
            }

            start = start < 0 ? i : start;
            if (c == quote)
                quote = null;
            else if (quote is null && c is '"' or '\'')
                quote = c;
            else
                word.Append(c);
        }

        if (quote is not null)
            throw Usage("--ca-kek-command has an unclosed quote");
        return words is [{ Length: > 0 }, ..] ? [.. words] : throw Usage("--ca-kek-command names no program");
    }

    private static StartupException Usage(string message) => new(ExitCode.Usage, message);
}
