using System.Globalization;

namespace Konsul.Mesh.Injection;

/// <summary>Kubernetes resource quantities such as 100m, 64Mi and 1e6.</summary>
internal static class Quantity
{
    private const decimal Mebi = 1 << 20;

    private static readonly (string Suffix, decimal Factor)[] Units =
    [
        ("Ki", 1L << 10), ("Mi", Mebi), ("Gi", 1L << 30), ("Ti", 1L << 40), ("Pi", 1L << 50), ("Ei", 1L << 60), ("n", 1e-9m), ("u", 1e-6m),
        ("m", 1e-3m), ("k", 1e3m), ("M", 1e6m), ("G", 1e9m), ("T", 1e12m), ("P", 1e15m), ("E", 1e18m), ("", 1),
    ];

    /// <summary>Null unless the text is a non-negative quantity within the 64 bits that Kubernetes allows.</summary>
    public static decimal? Parse(string? text)
    {
        if (text is null)
            return null;
        var (suffix, factor) = Units.First(unit => text.EndsWith(unit.Suffix, StringComparison.Ordinal));
        var styles = NumberStyles.AllowDecimalPoint | (suffix.Length == 0 ? NumberStyles.AllowExponent : NumberStyles.None);
        return decimal.TryParse(text[..^suffix.Length], styles, CultureInfo.InvariantCulture, out var number)
            && number <= long.MaxValue / factor
            ? number * factor
            : null;
    }

    /// <summary>Rounds up to a thousandth of a core, or to a byte.</summary>
    public static string Format(string resource, decimal value) =>
        resource == "cpu" && value % 1 != 0 ? Whole(value * 1000) + "m"
        : value > 0 && value % Mebi == 0 ? Whole(value / Mebi) + "Mi"
        : Whole(value);

    private static string Whole(decimal value) => decimal.Ceiling(value).ToString("0", CultureInfo.InvariantCulture);
}
