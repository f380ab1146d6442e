using System.Text;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Contracts.Diagnosis;

namespace Konsul.Mesh.Cli.Commands.Diagnostics;

/// <summary>Renders checks and steps as a list: a status, a name and a line each, with indented notes.</summary>
internal sealed class FindingText(bool color, int nameWidth)
{
    private const int StatusWidth = 9;
    private const string Green = "\e[32m";
    private const string Yellow = "\e[33m";
    private const string Red = "\e[31m";
    private const string Faint = "\e[2m";
    private const string Reset = "\e[0m";

    private readonly StringBuilder _text = new();

    public byte[] Bytes => Encoding.UTF8.GetBytes(_text.ToString());

    public static ApiResponse Found(ApiResponse response) => response.IsFound
        ? response
        : throw new CliException(CliExit.Failed, "this server has no diagnostics: it is not konsul-server");

    public void Line(string status, string name, string text)
    {
        var word = TableView.Printable(status).PadRight(StatusWidth);
        _text.Append(color ? $"{ColorOf(status)}{word}{Reset}" : word);
        _text.Append(TableView.Printable(name.PadRight(nameWidth) + text)).Append('\n');
    }

    public void Note(string text) => _text.Append(' ', StatusWidth + 2).Append(TableView.Printable(text)).Append('\n');

    public void DetailsAndFix(IEnumerable<string> details, string fix, string indent = "")
    {
        foreach (var detail in details)
            Note(indent + detail);
        if (fix.Length > 0)
            Note($"{indent}Fix: {fix}");
    }

    private static string ColorOf(string status) => status switch
    {
        DiagnosisStatus.Ok => Green,
        DiagnosisStatus.Warning => Yellow,
        DiagnosisStatus.Error => Red,
        _ => Faint,
    };
}
