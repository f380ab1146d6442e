using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Cli.Commands;

internal static class PasswordInput
{
    /// <summary>The first line of a password file. Only the line ending is dropped, because spaces can be part of a password.</summary>
    /// <param name="file">The name for messages; "-" for standard input.</param>
    public static string FirstLine(TextReader reader, string file)
    {
        try
        {
            return UnicodeText.RequireIntact(reader.ReadLine() ?? "");
        }
        catch (ConfigFileException e)
        {
            throw new CliException(CliExit.BadFile, $"cannot read {(file == "-" ? "standard input" : file)}: {e.Message}");
        }
    }
}
