namespace Konsul.Mesh.Cli;

/// <summary>Ends the run with a code and one sentence on standard error.</summary>
internal sealed class CliException(int code, string message) : Exception(message)
{
    public int Code => code;
}
