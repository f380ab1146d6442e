namespace Konsul.Mesh.Model.Text;

/// <summary>An error at a line of a configuration file.</summary>
public sealed class ConfigFileException(int line, string reason) : FormatException($"line {line}: {reason}")
{
    public int Line { get; } = line;

    public string Reason { get; } = reason;
}
