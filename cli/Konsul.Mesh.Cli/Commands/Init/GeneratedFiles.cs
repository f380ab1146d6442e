using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Cli.Commands.Init;

/// <summary>The files that one command writes to <c>--out-dir</c>.</summary>
internal sealed class GeneratedFiles
{
    private const UnixFileMode ReadableByAll =
        UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.OtherRead;

    private readonly string _folder;
    private readonly List<string> _written = [];

    /// <param name="mustBeNew">The names whose earlier content may be the only copy of a secret or of an edit.</param>
    public GeneratedFiles(Invocation run, params string[] mustBeNew)
    {
        _folder = run.Value(InitCommands.OutDir) is { Length: > 0 } folder
            ? folder
            : throw new CliException(CliExit.Usage, "--out-dir must not be empty");
        if (mustBeNew.Select(PathOf).FirstOrDefault(Path.Exists) is { } existing)
            throw new CliException(CliExit.BadFile, $"{existing} already exists; remove it, or choose another --out-dir");
        Guard(_folder, () => PrivateFiles.CreateDirectory(_folder));
    }

    /// <summary>A YAML scalar that stays text.</summary>
    public static string Quoted(string text) => $"'{text.Replace("'", "''")}'";

    public static string ListOf(IEnumerable<string> items) => $"[{string.Join(", ", items.Select(Quoted))}]";

    /// <exception cref="CliException">The file cannot be read.</exception>
    public static string Read(string path)
    {
        try
        {
            return File.ReadAllText(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CliException(CliExit.BadFile, $"cannot read {path}: {e.Message}");
        }
    }

    public string PathOf(string name) => Path.Combine(_folder, name);

    public void WriteSecret(string name, string text) => Write(name, text, isSecret: true);

    /// <summary>The units run as dynamic users, which can read a file only if everyone can, whatever the umask was.</summary>
    public void WritePublic(string name, string text) => Write(name, text, isSecret: false);

    public CommandResult ToResult() => new()
    {
        Data = new JsonObject { ["Files"] = new JsonArray([.. _written.Select(path => (JsonNode)path)]) },
        Names = _written,
        Message = $"Wrote {TableView.Printable(string.Join(", ", _written))}.",
    };

    private static void Guard(string path, Action write)
    {
        try
        {
            write();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CliException(CliExit.BadFile, $"cannot write {path}: {e.Message}");
        }
    }

    private void Write(string name, string text, bool isSecret)
    {
        var path = PathOf(name);
        Guard(path, () =>
        {
            PrivateFiles.CreateDirectory(Path.GetDirectoryName(path)!);
            using var file = PrivateFiles.Create(path);
            file.Write(Encoding.UTF8.GetBytes(text.ReplaceLineEndings("\n").TrimEnd() + "\n"));
            if (!isSecret && !OperatingSystem.IsWindows())
                File.SetUnixFileMode(file.SafeFileHandle, ReadableByAll);
        });
        _written.Add(path);
    }
}
