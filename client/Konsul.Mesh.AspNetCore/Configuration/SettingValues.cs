using System.Globalization;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.AspNetCore.Configuration;

/// <summary>Reads the text of a setting. Text that is missing or invalid gives nothing here; the start refuses it by name.</summary>
internal static class SettingValues
{
    /// <summary>Accepts .NET's <c>00:00:30</c> beside <c>30s</c>.</summary>
    public static TimeSpan? ToDuration(string? text)
    {
        if (text?.Contains(':', StringComparison.Ordinal) == true)
        {
            return TimeSpan.TryParse(text, CultureInfo.InvariantCulture, out var ofDotnet) ? ofDotnet : null;
        }

        return text is not null && GoDuration.TryParse(text, out var ofGo) ? ofGo : null;
    }

    public static string[] ToList(string? text) =>
        text?.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries) ?? [];
}
