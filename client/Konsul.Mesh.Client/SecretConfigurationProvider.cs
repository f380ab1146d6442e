using System.Net;
using System.Text.Json;
using Microsoft.Extensions.Configuration;

namespace Konsul.Mesh.Client;

/// <summary>The fields of one secret as configuration. Objects and arrays become sections, as they do in appsettings.json.</summary>
internal sealed class SecretConfigurationProvider(HttpApi api, string path, string? section, bool optional)
    : WatchedConfigurationProvider(api, $"the secret {path}", optional)
{
    private readonly BlockingQuery _changes = new(api, ApiRequest.ForSecret(path));
    private readonly bool _mayBeAbsent = optional;

    protected override async Task<Dictionary<string, string?>> FirstAsync(CancellationToken stop)
    {
        var response = await _changes.NextAsync(stop).ConfigureAwait(false);
        return response.IsAbsent && !_mayBeAbsent
            ? throw new KonsulException($"The secret {path} does not exist, or its latest version is deleted.", HttpStatusCode.NotFound)
            : SettingsOf(response);
    }

    protected override async Task<Dictionary<string, string?>> NextAsync(CancellationToken stop) =>
        SettingsOf(await _changes.NextAsync(stop).ConfigureAwait(false));

    private static void Add(Dictionary<string, string?> settings, string key, JsonElement value)
    {
        switch (value.ValueKind)
        {
            case JsonValueKind.Object:
                foreach (var field in value.EnumerateObject())
                    Add(settings, key.Length == 0 ? field.Name : ConfigurationPath.Combine(key, field.Name), field.Value);
                break;
            case JsonValueKind.Array:
                foreach (var (index, item) in value.EnumerateArray().Index())
                    Add(settings, ConfigurationPath.Combine(key, $"{index}"), item);
                break;
            default:
                settings[key] = value.ValueKind == JsonValueKind.Null ? null : value.ToString();
                break;
        }
    }

    private Dictionary<string, string?> SettingsOf(ApiResponse response)
    {
        var settings = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
        if (!response.IsAbsent)
            Add(settings, section ?? "", response.Read(body => body.GetProperty("data").GetProperty("data")));
        return settings;
    }
}
