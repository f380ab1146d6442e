using System.CommandLine;

namespace Konsul.Mesh.Cli;

/// <summary>A command's own <c>--output</c>, which shadows the global option: the name of a format is the output format, and any other
/// value is a file.</summary>
internal sealed class OutputFileOption : Option<string[]>
{
    public OutputFileOption()
        : base("--output", "-o")
    {
        Description = "File to write, instead of the argument; table, wide, json, yaml and name set the output format";
        HelpName = "FILE";
    }

    /// <summary>The output format, if it was given this way.</summary>
    public static string? Format(ParseResult parse) => parse.CommandResult.Command.Options.OfType<OutputFileOption>()
        .SelectMany(o => parse.GetValue(o) ?? []).LastOrDefault(OutputFormats.IsFormat);

    public IEnumerable<string> Files(ParseResult parse) => (parse.GetValue(this) ?? []).Where(value => !OutputFormats.IsFormat(value));
}
