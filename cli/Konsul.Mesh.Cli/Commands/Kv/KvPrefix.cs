using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Kv;

/// <summary>
/// The prefix of a command that removes values with <c>--recurse</c>. The API compares characters, so <c>app</c> also covers
/// <c>apple/</c>, which a user who names a folder does not expect. <c>app/</c> and <c>app*</c> say which of the two is meant.
/// </summary>
/// <param name="Text">The prefix as the API takes it.</param>
/// <param name="IsExplicit">Whether the user ended it with a slash or a star.</param>
internal sealed record KvPrefix(string Text, bool IsExplicit)
{
    public string Advice => $"write {Text}/ for the folder, or '{Text}*' for every key that starts with {Text}";

    public static KvPrefix Parse(string typed) => typed switch
    {
        "*" => throw new CliException(CliExit.Usage, "the prefix must not be empty"),
        [.., '*'] => new KvPrefix(typed[..^1], IsExplicit: true),
        _ => new KvPrefix(typed, IsExplicit: typed.EndsWith('/')),
    };

    /// <summary>Fails if the prefix is not explicit, and covers more than the key and the folder of that name.</summary>
    public async Task RequireUnambiguousAsync(Invocation run)
    {
        if (IsExplicit)
        {
            return;
        }

        var response = await run.Api.GetAsync($"/v1/kv/{ApiPath.Key(Text)}?keys&separator=/", run.Cancellation);
        var covered = response.IsFound ? response.Array().Select(JsonReading.Text) : [];
        if (covered.FirstOrDefault(key => key != Text && key != Text + "/") is { } other)
        {
            var reason = $"{Text} also covers \"{TableView.Printable(other)}\"";
            throw new CliException(CliExit.Usage, $"nothing was deleted, because {reason}; {Advice}");
        }
    }
}
