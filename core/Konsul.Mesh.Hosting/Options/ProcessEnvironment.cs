using System.Collections;
using System.Collections.Frozen;
using System.Text;

namespace Konsul.Mesh.Hosting.Options;

/// <summary>The process's arguments, variables and console. All access goes through this type, so that tests can substitute it.</summary>
/// <param name="Arguments">Without the program's name.</param>
public sealed record ProcessEnvironment(
    IReadOnlyList<string> Arguments, IReadOnlyDictionary<string, string> Variables, Stream Out, Stream Error)
{
    /// <summary>Rebuilds the arguments on each reload, for programs that derive them from other file formats.</summary>
    public Func<IReadOnlyList<string>>? ReadArguments { get; init; }

    public static ProcessEnvironment FromProcess(string[] arguments) => new(
        arguments,
        Environment.GetEnvironmentVariables().Cast<DictionaryEntry>()
            .ToFrozenDictionary(e => (string)e.Key, e => (string?)e.Value ?? "", StringComparer.Ordinal),
        Console.OpenStandardOutput(),
        Console.OpenStandardError());

    public void WriteOut(string text) => Out.Write(Encoding.UTF8.GetBytes(text));

    /// <summary>One line, whatever is in the text, with credentials masked.</summary>
    public void WriteErrorLine(string text)
    {
        var line = Redactor.Redact(text).ReplaceLineEndings(" ");
        Error.Write(Encoding.UTF8.GetBytes(line + "\n"));
        Error.Flush();
    }
}
