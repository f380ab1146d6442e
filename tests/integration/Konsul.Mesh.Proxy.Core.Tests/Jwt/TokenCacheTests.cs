using System.Text;
using Konsul.Mesh.Jwt;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.ClientState;
using Konsul.Mesh.Proxy.Core.Jwt;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Telemetry.Metrics;
using Konsul.Mesh.TestKit;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Proxy.Core.Tests.Jwt;

/// <summary>The verified tokens and the keys of a proxy with 64 MiB.</summary>
public sealed class TokenCacheTests : IDisposable
{
    private static readonly StateRoom Room = new(64 << 20);

    private readonly ManualTimeProvider _time = new();
    private readonly TestJwt _jwt = new();
    private readonly MetricRegistry _registry;
    private readonly TokenProviders _providers;

    public TokenCacheTests()
    {
        _registry = new MetricRegistry(_time);
        _providers = new TokenProviders(_time, new MeshMetrics(_registry).Tokens, NullLogger.Instance, Room);
    }

    private DateTimeOffset Now => _time.GetUtcNow();

    public void Dispose()
    {
        _providers.Dispose();
        _registry.Dispose();
        _jwt.Dispose();
    }

    [Fact]
    public void FindCached_TwoThousandUsersByDefault_KnowsEachWithItsOwnClaims()
    {
        var provider = Use(Provider("idp"));
        var tokens = Enumerable.Range(0, 2000).Select(user => Token($"{user}")).ToList();

        tokens.ForEach(token => provider.Validate(token, Now));

        Assert.All(tokens, (token, user) => Assert.Equal($"{user}", provider.FindCached(token, Now)?.Find("sub")?.GetString()));
    }

    [Theory]
    [InlineData(-31, false)]
    [InlineData(-30, true)]
    [InlineData(629, true)]
    [InlineData(630, false)]
    public void FindCached_ClockMovesEitherWay_AgreesWithAValidation(int seconds, bool isValid)
    {
        var provider = Use(Provider("idp"));
        var token = Token("ann");
        provider.Validate(token, Now);
        var then = DateTimeOffset.FromUnixTimeSeconds(Now.ToUnixTimeSeconds() + seconds);

        Assert.Equal(isValid, provider.FindCached(token, then) is not null);
        Assert.Equal(isValid, provider.Validate(token, then).Token is not null);
    }

    [Fact]
    public void FindCached_AnyCharacterChanged_Misses()
    {
        var provider = Use(Provider("idp"));
        var token = Token("ann");
        provider.Validate(token, Now);

        for (var at = 0; at < token.Length; at++)
        {
            Assert.Null(provider.FindCached($"{token[..at]}{(char)(token[at] ^ 1)}{token[(at + 1)..]}", Now));
            Assert.Null(provider.FindCached($"{token[..at]}{(char)(token[at] + 256)}{token[(at + 1)..]}", Now));
        }

        Assert.Null(provider.FindCached($"{token}é", Now));
    }

    [Fact]
    public void Use_OneOfTwoProvidersIsEdited_OnlyThatOneForgetsItsTokens()
    {
        var (edited, other) = (Provider("edited"), Provider("other"));
        var token = Token("ann");
        Use(edited, other).Validate(token, Now);
        Assert.Null(_providers.ByName["other"].FindCached(token, Now));
        _providers.ByName["other"].Validate(token, Now);

        var stricter = Use(edited with { Audiences = ["bank"] }, other);

        Assert.Null(stricter.FindCached(token, Now));
        Assert.Null(stricter.Validate(token, Now).Token);
        Assert.NotNull(_providers.ByName["other"].FindCached(token, Now));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(10)]
    [InlineData(16_000)]
    public void Add_ToAFullCache_EvictsOnlyALittle(int size)
    {
        var provider = Use(Provider("idp", size));
        Fill(provider, size);

        for (var i = 0; i < 3 * size; i++)
        {
            Fill(provider, 1, from: size + i);
            Assert.InRange(provider.Cache.Count, size * 9 / 10, size);
            Assert.NotNull(provider.Cache.Find(Digest(size + i), provider.Source.Keys!, Now));
        }

        Assert.Empty(_providers.FindSettingErrors());
    }

    [Fact]
    public void Add_LargestSizeOnManyProviders_StaysWithinTheMemoryLimitAndSaysSoUntilTheTokensExpire()
    {
        var first = Use([.. Enumerable.Range(0, 20).Select(i => Provider($"idp-{i}", int.MaxValue))]);
        Fill(first, (int)Room.Tokens);
        Assert.Empty(_providers.FindSettingErrors());

        _providers.ByName.Values.ToList().ForEach(provider => Fill(provider, 5000, from: 1_000_000));

        Assert.InRange(_providers.ByName.Values.Sum(provider => provider.Cache.Count), 1, Room.Tokens * 9 / 8);
        Assert.All(_providers.ByName.Values, provider => Assert.InRange(provider.Cache.Count, 100, Room.Tokens));
        Assert.Equal(SettingError.Memory, _providers.FindSettingErrors().Select(error => error.Kind).Distinct().Single());

        _time.Advance(TimeSpan.FromHours(1));
        Enumerable.Range(0, 32).ToList().ForEach(_ => _providers.Sweep());
        Assert.Equal(0, _providers.ByName.Values.Sum(provider => provider.Cache.Count));
        Assert.Empty(_providers.FindSettingErrors());
    }

    [Fact]
    public void Use_MoreSigningKeysThanFit_RefusesTheLastSetsAndSaysWhy()
    {
        var key = _jwt.KeySet["{\"keys\":[".Length..^2];
        var hundredKeys = Inline($$"""{"keys":[{{string.Join(',', Enumerable.Repeat(key, 100))}}]}""");
        JwtProvider[] large = [.. Enumerable.Range(0, 12).Select(i => Provider($"idp-{i}") with { JsonWebKeySet = hundredKeys })];

        Use([.. large, Provider("small")]);

        Assert.NotEmpty(_providers.FindSettingErrors());
        Assert.All(_providers.FindSettingErrors(), error => Assert.Equal((SettingError.Memory, true), (error.Kind, error.FailsCalls)));
        Assert.NotNull(_providers.ByName["small"].Source.Keys);
    }

    [Theory]
    [InlineData("0")]
    [InlineData("{}")]
    [InlineData("[{\"keys\":[]}]")]
    public void Use_JwksWithThousandsOfUnusableMembers_ListsFewAndFindsTheKey(string member)
    {
        var jwks = _jwt.KeySet.Replace("[", $"[{string.Concat(Enumerable.Repeat($"{member},", 2000))}", StringComparison.Ordinal);

        var provider = Use(Provider("idp") with { JsonWebKeySet = Inline(jwks) });

        Assert.InRange(provider.Source.Keys!.Skipped.Count, 1, 20);
        Assert.NotNull(provider.Validate(Token("ann"), Now).Token);
    }

    private static TokenDigest Digest(int number) => TokenDigest.Of($"{number}")!.Value;

    private static JsonWebKeySetConfig Inline(string jwks) =>
        new() { Local = new LocalKeySet { Jwks = Convert.ToBase64String(Encoding.UTF8.GetBytes(jwks)) } };

    private void Fill(TokenProvider provider, int count, int from = 0)
    {
        var lifetime = new JwtLifetime(DateTime.MinValue, Now.UtcDateTime.AddMinutes(10));
        for (var i = from; i < from + count; i++)
        {
            provider.Cache.Add(Digest(i), lifetime, provider.Source.Keys!, Now);
        }
    }

    private JwtProvider Provider(string name, int? size = null) =>
        new() { Name = name, JsonWebKeySet = Inline(_jwt.KeySet), CacheConfig = size is null ? null : new() { Size = size.Value } };

    /// <returns>The first of them.</returns>
    private TokenProvider Use(params JwtProvider[] providers)
    {
        _providers.Use([.. providers], []);
        return _providers.ByName[providers[0].Name];
    }

    /// <summary>Valid from now, for ten minutes.</summary>
    private string Token(string user)
    {
        var now = Now.ToUnixTimeSeconds();
        return _jwt.Sign("ES256", $$"""{"sub":"{{user}}","aud":"shop","nbf":{{now}},"exp":{{now + 600}}}""");
    }
}
