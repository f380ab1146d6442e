using System.Collections.Concurrent;
using System.Text;
using Konsul.Mesh.Passwords;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Gateways.Ingress;
using Konsul.Mesh.Settings.Tests.Harness;
using Konsul.Mesh.TestKit;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Settings.Tests.Edge;

public sealed class BasicAuthTests(Apps apps) : EdgeMesh(apps), IDisposable
{
    private const string Password = "se:crèt";

    private static readonly string Hash = BCrypt.Net.BCrypt.HashPassword(Password, workFactor: 4);

    private readonly TemporaryFolder _folder = new();
    private readonly ConcurrentQueue<string> _hashed = new();
    private readonly ManualResetEventSlim _mayHash = new(true);

    public void Dispose()
    {
        _mayHash.Set();
        _folder.Dispose();
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("", true)]
    [InlineData($"Route.{OnGeneralPath},", false)]
    public async Task Rule_AdmitsOnlyItsUsers_AndTheAppSeesNoPassword(string fields, bool isHttp2)
    {
        await ServeAsync($"alice:{Hash}\r\n", fields);

        using var refused = await SendAsync("/private", isHttp2: isHttp2);
        Assert.Equal("Basic realm=\"a \\\"b\\\"\", charset=\"UTF-8\"", refused.Headers.NonValidated["WWW-Authenticate"].ToString());
        string[] wrong =
        [
            As("alice", "se"), As("alice", ""), As("Alice"), As("bob"), As(""), "Authorization: Basic", "Authorization: Basic !",
            "Authorization: Basic YWxpY2U=", As("alice").Replace("Basic", "Bearer"), As("alice", new('x', 600)),
        ];
        foreach (var header in wrong)
            Assert.Equal(401, await StatusAsync("/private", header));
        Assert.Equal(400, await StatusAsync("//private"));
        Assert.False(WasPlainCalled);

        using var admitted = await SendAsync("/private", new StringContent("body"), isHttp2, As("alice").Replace("Basic", "bASIC "));
        var received = await NextAtPlainAsync();
        Assert.Equal(("body", false), (received.Body, received.Headers.ContainsKey("Authorization")));
        Assert.Equal((200, 401), (await StatusAsync("/public", As("bob")), await StatusAsync("/private", As("alice", "se"))));
        Assert.Contains("Authorization", (await NextAtPlainAsync()).Headers);
    }

    [Fact]
    public async Task File_ThatAppearsAndChanges_TakesEffectWithoutARestart()
    {
        await ServeAsync(users: null);
        Assert.Equal(503, await StatusAsync("/private", As("alice")));
        Assert.True(Mesh.SettingErrorsOf("web").Single().FailsCalls);

        await WriteUsersAsync($"alice:{Hash}", until: (As("alice"), 200));
        Assert.Empty(Mesh.SettingErrorsOf("web"));

        // A mistake in another line must not keep a removed user.
        await WriteUsersAsync($"carol:plain\nbob:{Hash}", until: (As("bob"), 200));
        Assert.Equal(401, await StatusAsync("/private", As("alice")));
        Assert.StartsWith("line 1 is skipped", Mesh.SettingErrorsOf("web").Single().Reason);

        await WriteUsersAsync("", until: (As("bob"), 401));
    }

    [Fact]
    public async Task File_IsStillReloaded_AfterItsListenerWasGoneForAWhile()
    {
        await ServeAsync($"alice:{Hash}");
        foreach (var listener in (string[])["other", "l"])
        {
            Mesh.Write(new EntryText($"attached-listeners g {Parent}, Listeners: [{{Name: {listener}, Port: $port}}]", Mesh.Expand));
            await Mesh.PushAsync();
        }

        await WriteUsersAsync($"bob:{Hash}", until: (As("bob"), 200));

        Assert.Equal(401, await StatusAsync("/private", As("alice")));
    }

    [Fact]
    public async Task PlaintextRequest_IsRedirectedToHttps_BeforeItIsAskedForAPassword()
    {
        await StartAsync(Route("Rules: [{Route.Redirect: {Scheme: https, StatusCode: 308}, Edge.BasicAuth.UserFile: $usersFile}]"));

        Assert.Equal(308, await StatusAsync());
    }

    [Fact]
    public async Task EscapedCharacter_DoesNotGetPastTheRule()
    {
        await ServeAsync($"alice:{Hash}", prefix: "/@admin");

        Assert.Equal((401, 400), (await StatusAsync("/@admin"), await StatusAsync("/%40admin")));
    }

    [Fact]
    public async Task Page_WithManyRequests_HashesItsPasswordOnce()
    {
        await ServeAsync($"alice:{Hash}");

        var statuses = await Task.WhenAll(Enumerable.Range(0, 40).Select(_ => StatusAsync("/private", As("alice"))));

        Assert.All(statuses, status => Assert.Equal(200, status));
        Assert.Equal([Password], _hashed);
    }

    [Fact]
    public async Task Client_ThatGuesses_LosesOnlyItsOwnRequests()
    {
        await ServeAsync($"alice:{Hash}\nbob:{Hash}", options: new() { TrustedHops = 1 });
        Assert.Equal(200, await StatusAsync("/private", As("alice"), From("192.0.2.1")));
        _hashed.Clear();
        _mayHash.Reset();

        var guesses = Enumerable.Range(0, PasswordQueue.MaxChecksPerClient + 1)
            .Select(guess => StatusAsync("/private", As("bob", $"{guess}"), From($"2001:db8::{guess + 1}"))).ToList();
        Assert.Equal(429, await await Task.WhenAny(guesses));
        Assert.Equal((200, 200), (await StatusAsync("/public"), await StatusAsync("/private", As("alice"), From("2001:db8::1"))));
        _mayHash.Set();

        Assert.Equal(200, await StatusAsync("/private", As("bob"), From("192.0.2.2")));
        Assert.Equal(PasswordQueue.MaxChecksPerClient, (await Task.WhenAll(guesses)).Count(status => status == 401));
    }

    [Fact]
    public async Task Queue_GivesANewClientItsTurn_WhileAnotherPauses_AndDropsAbandonedChecks()
    {
        await ServeAsync("");
        var time = new ManualTimeProvider();
        var queue = new PasswordQueue(time);
        using var hangUp = new CancellationTokenSource();
        var checks = Enumerable.Range(0, 4).Select(guess => Guess((byte)guess, guess == 2 ? hangUp.Token : default)).ToList();
        await checks[0];

        Assert.True(await queue.RunAsync(new([192, 0, 2, 2]), [0], () => true, default));
        Assert.False(checks[1].IsCompleted);

        await hangUp.CancelAsync();
        await checks[2];
        await time.AdvanceUntilAsync("the first client is served again", TimeSpan.FromSeconds(1), () => checks[3].IsCompleted);
        Assert.Equal(["0", "1", "3"], _hashed);

        Task<bool?> Guess(byte key, CancellationToken abandoned) =>
            queue.RunAsync(new([192, 0, 2, 1]), [key], () => TakeASecond(key), abandoned);

        bool TakeASecond(byte key)
        {
            _hashed.Enqueue($"{key}");
            time.Advance(TimeSpan.FromSeconds(1));
            return false;
        }
    }

    [Fact]
    public async Task Response_ForAUser_IsNotCached()
    {
        Respond = context =>
        {
            context.Response.Headers.CacheControl = "public, max-age=600";
            return context.Response.WriteAsync("secret");
        };
        await ServeAsync($"alice:{Hash}", options: new() { ResponseCacheBytes = 1 << 20 });

        for (var request = 0; request < 2; request++)
        {
            Assert.Equal(200, await StatusAsync("/private", As("alice")));
            Assert.Equal("/private", (await NextAtPlainAsync()).Target);
        }

        Assert.Equal(401, await StatusAsync("/private"));
    }

    [Fact]
    public async Task AcmeChallenge_IsServedWithoutAPassword_AndNothingElseOfTheDirectory()
    {
        const string Challenges = "/.well-known/acme-challenge";
        Directory.CreateDirectory(_folder.Path + Challenges);
        File.WriteAllText($"{_folder.Path}{Challenges}/to-ken_1", "to-ken_1.thumbprint");
        await ServeAsync($"alice:{Hash}", options: new() { AcmeWebroot = _folder.Path }, prefix: "/");

        using var challenge = await SendAsync($"{Challenges}/to-ken_1");

        Assert.Equal("to-ken_1.thumbprint", await challenge.Content.ReadAsStringAsync());
        foreach (var path in (string[])["/other", "/", "/../../users", "/..%2F..%2Fusers", "/to-ken_1/"])
            Assert.Equal(401, await StatusAsync(Challenges + path));
        Assert.Equal(200, await StatusAsync($"{Challenges}/of-the-app", As("alice")));
    }

    private static string As(string user, string password = Password) =>
        $"Authorization: Basic {Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{password}"))}";

    private static string From(string address) => $"X-Forwarded-For: {address}";

    private Task WriteUsersAsync(string users, (string Header, int Status) until)
    {
        File.WriteAllText(_folder.File("users"), users);
        return Eventually.HoldsAsync(
            $"the status is {until.Status}", async () => await StatusAsync("/private", until.Header) == until.Status);
    }

    private Task ServeAsync(string? users, string fields = "", ProxyEngineOptions? options = null, string prefix = "/private")
    {
        if (users is not null)
            File.WriteAllText(_folder.File("users"), users);
        var policy = $"Edge.BasicAuth: {{UserFile: '{_folder.File("users")}', Realm: 'a \"b\"'}}";
        var rules = $"Rules: [{{{ToPlain}, Precedence: 1, Route.Match.HTTP.PathPrefix: {prefix}, {fields} {policy}}}, {{{ToPlain}}}]";
        return StartAsync(Route($"{rules}, {Plain}"), (options ?? new()) with { VerifyPassword = Verify });
    }

    private bool Verify(byte[] password, string hash)
    {
        _hashed.Enqueue(Encoding.UTF8.GetString(password));
        _mayHash.Wait();
        return PasswordHashes.Verify(password, hash);
    }
}
