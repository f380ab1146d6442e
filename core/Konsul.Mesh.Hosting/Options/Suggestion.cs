using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Hosting.Options;

/// <summary>The "did you mean" suffix of an error about an unknown name; empty if no known name is close.</summary>
public static class Suggestion
{
    public static string For(string given, IEnumerable<string> known) =>
        Spelling.Nearest(given, known) is { } name ? $"; did you mean {name}?" : "";
}
