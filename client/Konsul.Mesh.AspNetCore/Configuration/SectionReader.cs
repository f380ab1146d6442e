using Microsoft.Extensions.Configuration;

namespace Konsul.Mesh.AspNetCore.Configuration;

/// <summary>Reads the configuration section without reflection. It keeps unknown keys, so that they are refused by name.</summary>
internal static class SectionReader
{
    public static void CopyTo(IConfiguration section, IDictionary<string, string?> settings, string prefix = "")
    {
        foreach (var setting in section.GetChildren())
        {
            var elements = setting.GetChildren().ToList();
            var isArray = elements.TrueForAll(element => int.TryParse(element.Key, out _) && element.Value is not null);
            if (!isArray)
            {
                CopyTo(setting, settings, $"{prefix}{setting.Key}:");
            }
            else if (elements.Count == 0 || !string.IsNullOrEmpty(setting.Value))
            {
                // A variable with commas overrides the array of a file.
                settings[prefix + setting.Key] = setting.Value;
            }
            else
            {
                settings[prefix + setting.Key] = string.Join(',', elements.Select(element => element.Value));
            }
        }
    }
}
