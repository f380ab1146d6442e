using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Hosting.Options;

/// <summary>The "did you mean" suffix of an error about an unknown name; empty if no known name replaces it or is close.</summary>
public static class Suggestion
{
    /// <summary>Removed names of options, for which the nearest spelling would be no hint or a wrong one.</summary>
    private static readonly (string Former, string Current)[] Renamed =
    [
        ("max-given-up", "max-canceled-requests"),
        ("max-held-body", "retry-buffer-bytes"),
    ];

    public static string For(string given, IEnumerable<string> known) =>
        (ReplacementOf(given, known) ?? Spelling.Nearest(given, known)) is { } name ? $"; did you mean {name}?" : "";

    private static string? ReplacementOf(string given, IEnumerable<string> known)
    {
        var current = Renamed.FirstOrDefault(option => Spells(given, option.Former)).Current;
        return current is null ? null : known.FirstOrDefault(name => Spells(name, current));
    }

    /// <summary>Whether the name is the option's flag, variable or key.</summary>
    private static bool Spells(string name, string option) => name.Replace('_', '-').EndsWith(option, StringComparison.OrdinalIgnoreCase);
}
