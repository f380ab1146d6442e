using System.Collections.Frozen;
using System.Collections.Immutable;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.ClientState;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Jwt;

/// <summary>The JWT providers that the current intentions name. A provider keeps its keys while its JWKS source is unchanged.</summary>
internal sealed class TokenProviders(TimeProvider time, TokenMetrics metrics, ILogger log, StateRoom room = default) : IDisposable
{
    private readonly SharedAllowance _cacheRoom = new(room.Tokens);
    private readonly JwksRoom _jwksRoom = new(room);
    private volatile FrozenDictionary<string, TokenProvider> _byName = FrozenDictionary<string, TokenProvider>.Empty;
    private ImmutableArray<JwtProvider> _configs = [];

    public TimeProvider Time => time;

    public TokenMetrics Metrics => metrics;

    public FrozenDictionary<string, TokenProvider> ByName => _byName;

    /// <summary>Replaces the providers. Not thread-safe.</summary>
    /// <param name="own">The providers of the proxy's own service.</param>
    /// <param name="others">On a gateway, the providers of its linked services and those that it requires itself.</param>
    public void Use(ImmutableArray<JwtProvider> own, IEnumerable<JwtProvider> others)
    {
        ImmutableArray<JwtProvider> configs = [.. own.Concat(others).DistinctBy(c => c.Name)];
        if (configs.SequenceEqual(_configs))
        {
            return;
        }

        _configs = configs;
        var old = _byName;
        var sources = configs.ToDictionary(c => c.Name, c => UnchangedSource(old.GetValueOrDefault(c.Name), c));

        // First, so that their successors find the room. Requests can use the keys and the caches until the swap.
        foreach (var provider in old.Values)
        {
            if (!configs.Contains(provider.Config))
            {
                provider.Cache.Dispose();
            }

            if (sources.GetValueOrDefault(provider.Config.Name) is null)
            {
                provider.Source.Dispose();
            }
        }

        _byName = configs.ToFrozenDictionary(c => c.Name, Provider, StringComparer.Ordinal);

        TokenProvider Provider(JwtProvider config) => old.TryGetValue(config.Name, out var known) && known.Config == config
            ? known
            : new TokenProvider(config, sources[config.Name] ?? NewSource(config), _cacheRoom);
    }

    public void Sweep()
    {
        foreach (var provider in ByName.Values)
        {
            provider.Cache.Sweep(provider.Source.Keys, time.GetUtcNow());
        }
    }

    public IEnumerable<SettingError> FindSettingErrors() =>
        ByName.Values.SelectMany(provider => (SettingError?[])[provider.Source.Error, CacheError(provider)]).OfType<SettingError>();

    public void Dispose() => Use([], []);

    private static JsonWebKeySetConfig KeySetOf(JwtProvider config) => config.JsonWebKeySet ?? new JsonWebKeySetConfig();

    private static JwksSource? UnchangedSource(TokenProvider? old, JwtProvider config) =>
        old?.Source.Config == KeySetOf(config) ? old.Source : null;

    private JwksSource NewSource(JwtProvider config) => new(config.Name, KeySetOf(config), time, metrics, log, _jwksRoom);

    private SettingError? CacheError(TokenProvider provider)
    {
        if (!provider.Cache.IsShortOfMemory)
        {
            return null;
        }

        var setting = $"a cache of {provider.Cache.Size} tokens for the JWT provider {provider.Config.Name}";
        return new SettingError(SettingError.Memory, setting, room.Leaves($"{room.Tokens} tokens of all providers"));
    }
}
