using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Proxy.Core.ClientState;
using Konsul.Mesh.Proxy.Core.Jwt;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Telemetry.Metrics;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Proxy.Core.Tests.Jwt;

/// <summary>Key rotation at an identity provider, from key "old" to key "new".</summary>
public sealed class JwksRefreshTests : IDisposable
{
    private readonly ManualTimeProvider _time = new();
    private readonly TemporaryFolder _folder = new();
    private readonly Dictionary<string, TestJwt> _signers = new() { ["old"] = new(), ["new"] = new() };
    private TokenProvider? _provider;

    private string JwksFile => Path.Combine(_folder.Path, "jwks.json");

    [Fact]
    public async Task LocalFile_Replaced_IsRereadAndCachedTokensOfTheOldKeyAreRejected()
    {
        File.WriteAllText(JwksFile, Jwks("old"));
        var provider = Start(new JsonWebKeySetConfig { Local = new LocalKeySet { Filename = JwksFile } });
        var cached = Token("old");
        Assert.NotNull(provider.Validate(cached, _time.GetUtcNow()).Token);

        File.WriteAllText($"{JwksFile}.tmp", Jwks("new"));
        File.Move($"{JwksFile}.tmp", JwksFile, overwrite: true);
        await AdvanceAsync(JwksSource.FilePollInterval);

        await Eventually.TrueAsync(() => Accepts("new"), () => "the new key is rejected");
        Assert.Null(provider.FindCached(cached, _time.GetUtcNow()));
        Assert.Null(provider.Validate(cached, _time.GetUtcNow()).Token);
    }

    [Fact]
    public async Task LocalFile_MissingThenWrittenThenTruncated_KeepsTheLastKeysForAnHour()
    {
        Start(new JsonWebKeySetConfig { Local = new LocalKeySet { Filename = JwksFile } });
        Assert.False(Accepts("old"));
        File.WriteAllText(JwksFile, Jwks("old"));
        await AdvanceAsync(JwksSource.FilePollInterval);
        Assert.True(Accepts("old"));

        File.WriteAllText(JwksFile, Jwks("new")[..20]);
        await AdvanceAsync(TimeSpan.FromMinutes(59));
        Assert.True(Accepts("old"));

        await AdvanceAsync(TimeSpan.FromMinutes(2));
        Assert.False(Accepts("old"));
    }

    [Fact]
    public async Task RemoteJwks_UnknownKeyId_TriggersOneFetchPerInterval()
    {
        var (published, fetches) = (Jwks("old"), 0);
        await using var issuer = await FakeApp.StartAsync(context =>
        {
            Interlocked.Increment(ref fetches);
            return context.Response.WriteAsync(published);
        });
        var remote = new RemoteKeySet { Uri = $"http://127.0.0.1:{issuer.Port}/", RequestTimeoutMs = 60_000 };
        Start(new JsonWebKeySetConfig { Remote = remote });
        await Eventually.TrueAsync(() => _provider!.Source.Keys is not null, () => "no keys");

        published = Jwks("new");
        Assert.All(Enumerable.Range(0, 50), _ => Assert.False(Accepts("new")));
        await _time.ArmedAsync(JwksSource.MinRefreshInterval);
        _time.Advance(JwksSource.MinRefreshInterval - TimeSpan.FromMilliseconds(1));
        await _time.ArmedAsync(JwksSource.MinRefreshInterval);
        Assert.Equal(1, fetches);

        var before = _provider!.Source.Keys;
        _time.Advance(TimeSpan.FromMilliseconds(1));
        await Eventually.TrueAsync(() => _provider.Source.Keys != before, () => $"{fetches} fetches");
        Assert.True(Accepts("new"));

        // Known keys cause no fetch before the cache duration ends.
        var restOfCacheDuration = TimeSpan.FromMinutes(5) - JwksSource.MinRefreshInterval;
        await _time.FireAsync(JwksSource.MinRefreshInterval);
        await _time.ArmedAsync(restOfCacheDuration);
        _time.Advance(TimeSpan.FromMinutes(4));
        await _time.ArmedAsync(restOfCacheDuration);
        Assert.Equal(2, fetches);
    }

    public void Dispose()
    {
        _provider?.Source.Dispose();
        _folder.Dispose();
    }

    private TokenProvider Start(JsonWebKeySetConfig keys) => _provider = new TokenProvider(
        new JwtProvider { Name = "idp", CacheConfig = new() { Size = 10 } },
        new JwksSource("idp", keys, _time, new MeshMetrics(new MetricRegistry(_time)).Tokens, NullLogger.Instance, new JwksRoom(default)),
        new SharedAllowance(long.MaxValue));

    /// <summary>Moves the clock while the source waits to read its file, and returns when it waits again.</summary>
    private async Task AdvanceAsync(TimeSpan by)
    {
        await _time.ArmedAsync(JwksSource.FilePollInterval);
        _time.Jump(by);
        await _time.ArmedAsync(JwksSource.FilePollInterval);
    }

    private bool Accepts(string keyId) => _provider!.Validate(Token(keyId), _time.GetUtcNow()).Token is not null;

    private string Jwks(string keyId) =>
        _signers[keyId].KeySet.Replace("\"kty\"", $"\"kid\":\"{keyId}\",\"kty\"", StringComparison.Ordinal);

    private string Token(string keyId)
    {
        static string Encode(string json) => Base64Url.EncodeToString(Encoding.UTF8.GetBytes(json));
        var text = $"{Encode($$"""{"alg":"ES256","kid":"{{keyId}}"}""")}.{Encode("""{"exp":9999999999}""")}";
        var signature = _signers[keyId].Curve.SignData(Encoding.ASCII.GetBytes(text), HashAlgorithmName.SHA256);
        return $"{text}.{Base64Url.EncodeToString(signature)}";
    }
}
