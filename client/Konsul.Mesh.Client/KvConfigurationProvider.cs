namespace Konsul.Mesh.Client;

/// <summary>The keys below a prefix as configuration.</summary>
internal sealed class KvConfigurationProvider(HttpApi api, ApiRequest request, string prefix, bool optional)
    : WatchedConfigurationProvider(api, $"the configuration below {prefix}", optional)
{
    private readonly HttpApi _api = api;
    private readonly BlockingQuery _changes = new(api, request);

    protected override async Task<Dictionary<string, string?>> FirstAsync(CancellationToken stop)
    {
        var data = await NextAsync(stop).ConfigureAwait(false);

        // An anonymous caller is not told that ACLs emptied a list, but is refused a single key.
        if (data.Count == 0 && !_api.HasToken)
            await _api.GetAsync(ApiRequest.ForKey(prefix), stop).ConfigureAwait(false);
        return data;
    }

    protected override async Task<Dictionary<string, string?>> NextAsync(CancellationToken stop)
    {
        var data = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
        foreach (var entry in KvEntry.ListOf(await _changes.NextAsync(stop).ConfigureAwait(false)))
        {
            if (entry.Key.StartsWith(prefix, StringComparison.Ordinal) && !entry.Key.EndsWith('/'))
                data[entry.Key[prefix.Length..].Replace('/', ':')] = entry.Text;
        }

        return data;
    }
}
