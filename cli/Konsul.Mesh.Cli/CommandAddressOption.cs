using System.CommandLine;

namespace Konsul.Mesh.Cli;

/// <summary>A command's own <c>--address</c>, which shadows the global option: a URL is the server address, any other value
/// belongs to the command.</summary>
internal sealed class CommandAddressOption : Option<string[]>
{
    public CommandAddressOption(string description, string helpName)
        : base("--address")
    {
        Description = description + "; a URL sets the server address instead, like --http-addr";
        HelpName = helpName;
    }

    /// <summary>The server's address, if it was given as <c>--address URL</c> after such a command.</summary>
    public static string? Server(ParseResult parse) =>
        parse.CommandResult.Command.Options.OfType<CommandAddressOption>().SelectMany(o => parse.GetValue(o) ?? []).FirstOrDefault(IsUrl);

    /// <summary>The command's own address, or null if there is none.</summary>
    /// <param name="argument">The positional form, if the command has one.</param>
    public string? Of(ParseResult parse, Argument<string?>? argument = null)
    {
        var given = (parse.GetValue(this) ?? []).Where(a => !IsUrl(a))
            .Append(argument is null ? null : parse.GetValue(argument)).OfType<string>().ToArray();
        return given.Length switch
        {
            0 => null,
            1 => given[0],
            _ => throw new CliException(CliExit.Usage, $"--address is specified twice: \"{given[0]}\" and \"{given[1]}\""),
        };
    }

    private static bool IsUrl(string text) => text.Contains("://", StringComparison.Ordinal);
}
