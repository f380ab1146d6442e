using System.Collections.Frozen;
using System.Collections.Immutable;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Jwt;

/// <summary>The JWT providers that the current intentions name. A provider keeps its keys while its JWKS source is unchanged.</summary>
internal sealed class TokenProviders(TimeProvider time, TokenMetrics metrics, ILogger log) : IDisposable
{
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
        _byName = configs.Select(c => new TokenProvider(c, Source(old.GetValueOrDefault(c.Name), c))).ToFrozenDictionary(p => p.Config.Name, StringComparer.Ordinal);
        foreach (var source in old.Values.Select(p => p.Source).Except(_byName.Values.Select(p => p.Source)))
        {
            source.Dispose();
        }
    }

    public IEnumerable<SettingError> FindSettingErrors() => ByName.Values.Select(provider => provider.Source.Error).OfType<SettingError>();

    public void Dispose() => Use([], []);

    private JwksSource Source(TokenProvider? old, JwtProvider config) => old is not null && old.Source.Config == config.JsonWebKeySet
        ? old.Source
        : new JwksSource(config.Name, config.JsonWebKeySet ?? new JsonWebKeySetConfig(), time, metrics, log);
}
