using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Diagnostics;

/// <summary>Renders checks and steps as a list: a status, a name and a line each, with indented notes.</summary>
internal sealed class FindingText(bool color, int nameWidth)
{
    private const int StatusWidth = 9;

    private readonly StringBuilder _text = new();

    public byte[] Bytes => Encoding.UTF8.GetBytes(_text.ToString());

    public static JsonObject Read(ApiResponse response) => response.IsFound
        ? response.Object()
        : throw new CliException(CliExit.Failed, "this server has no diagnostics: it runs an older version, or is not konsul-server");

    public void Line(string status, string name, string text)
    {
        var code = status switch { "ok" => 32, "warning" => 33, "error" => 31, _ => 2 };
        var word = TableView.Printable(status).PadRight(StatusWidth);
        _text.Append(color ? $"\e[{code}m{word}\e[0m" : word).Append(TableView.Printable(name.PadRight(nameWidth) + text)).Append('\n');
    }

    public void Note(string text) => _text.Append(' ', StatusWidth + 2).Append(TableView.Printable(text)).Append('\n');

    public void DetailsAndFix(JsonNode finding, string indent = "")
    {
        foreach (var detail in finding.Items("Details"))
            Note(indent + JsonReading.Text(detail));
        if (finding.Text("Fix") is { Length: > 0 } fix)
            Note($"{indent}Fix: {fix}");
    }
}
