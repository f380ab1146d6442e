using System.Globalization;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>Reads and validates <c>ConcurrencyLimit</c> and <c>CallerPriority</c>.</summary>
public static class ConcurrencyRules
{
    public const string Automatic = "auto";
    public const string None = "none";

    private const int MaxRankedCallers = 64;

    /// <returns>0 unless the limit is a number.</returns>
    public static int NumberOf(string limit) =>
        int.TryParse(limit, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : 0;

    /// <summary>The ranked callers under their qualified names.</summary>
    public static IEnumerable<string> CallersOf(ServiceDefaults entry) =>
        entry.CallerPriority.Select(caller => QualifiedName.Resolve(QualifiedName.NamespaceOf(entry.Name), caller));

    public static bool AreUsedBy(ConfigEntry? entry) =>
        entry is ServiceDefaults { ConcurrencyLimit.Length: > 0 } or ServiceDefaults { CallerPriority.IsEmpty: false }
            or ProxyDefaults { ConcurrencyLimit.Length: > 0 };

    internal static void CheckLimit(string limit) => Rule.Require(
        limit is "" or Automatic or None || NumberOf(limit) > 0,
        "ConcurrencyLimit",
        $"ConcurrencyLimit must be a whole number from 1, {Automatic} or {None}, got \"{DisplayText.Of(limit)}\"");

    internal static void CheckCallers(ServiceDefaults entry)
    {
        const string Field = "CallerPriority";
        var count = entry.CallerPriority.Length;
        Rule.Require(count <= MaxRankedCallers, Field, $"{Field} cannot list more than {MaxRankedCallers} callers");
        foreach (var (i, caller) in entry.CallerPriority.Index())
        {
            var wrong = PeeredName.Check(caller);
            Rule.Require(wrong is null, $"{Field}[{i}]", $"{Field}[{i}] \"{DisplayText.Of(caller)}\" {wrong}");
        }

        Rule.Require(CallersOf(entry).Distinct().Count() == count, Field, $"{Field} lists a caller more than once");
    }
}
