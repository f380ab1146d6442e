using System.Text;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Cli.Commands;

internal static class JsonInput
{
    /// <summary>A JSON file, or standard input for "-", as UTF-8 without the byte order mark that Windows tools write.</summary>
    public static byte[] ReadJson(this Invocation run, string file, int maxBytes)
    {
        try
        {
            using var opened = file == "-" ? null : File.OpenRead(file);
            return Encoding.UTF8.GetBytes(ConfigText.Read(opened ?? run.Environment.In, maxBytes)
                ?? throw new CliException(CliExit.BadFile, $"the input is larger than {maxBytes >> 20} MiB"));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ConfigFileException)
        {
            throw new CliException(CliExit.BadFile, $"cannot read {file}: {e.Message}");
        }
    }
}
