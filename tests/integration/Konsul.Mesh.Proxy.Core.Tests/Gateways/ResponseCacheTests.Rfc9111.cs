using System.Globalization;
using System.Net;

namespace Konsul.Mesh.Proxy.Core.Tests.Gateways;

/// <summary>Freshness, validation and invalidation.</summary>
public partial class ResponseCacheTests
{
    [Fact]
    public async Task ConditionalRequest_ForAStoredResponse_Gets304OnlyForAnUnchangedSuccess()
    {
        var (tag, since) = ("if-none-match: \"other\", W/\"v1\"", $"if-modified-since: {Date(seconds: 0)}");
        string[] statuses = ["200", "301", "404", "410"];
        await Task.WhenAll(statuses.Select(status => GetAsync($"/{status}", $"re-status: {status}", "re-etag: \"v1\"")));
        await StoredAsync(statuses.Length);

        foreach (var status in statuses)
        {
            var expected = status == "200" ? "304" : status;
            Assert.Equal((expected, expected), (await StatusAsync($"/{status}", tag), await StatusAsync($"/{status}", since)));
        }

        Assert.Equal("200", await StatusAsync("/200", "if-none-match: \"v2\"", since));
        Assert.Equal(statuses.Length, _calls);
    }

    [Fact]
    public async Task Hit_KeepsTheAppsDate_AndExpiresRelativeToIt()
    {
        var date = Date(seconds: -10);
        await GetAsync("/", $"re-date: {date}", $"re-expires: {Date(seconds: 5)}");
        await StoredAsync(1);
        _time.Advance(TimeSpan.FromSeconds(4));

        using var hit = await SendAsync("/");
        _time.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal((date, "14"), (Header(hit, "date"), Header(hit, "age")));
        Assert.Equal("api 2", await GetAsync("/", "re-expires: 0"));
        Assert.Equal("api 3", await GetAsync("/"));
    }

    [Fact]
    public async Task StaleResponse_IsNotRenewedByA304ForAnotherVersion()
    {
        await GetAsync("/", "re-etag: \"current\"");
        await StoredAsync(1);
        _time.Advance(TimeSpan.FromSeconds(600));

        using var last = await SendAsync("/", "re-etag: \"newer\"");

        Assert.Equal("konsul; fwd=stale; fwd-status=304", Header(last, "cache-status"));
        Assert.Equal(("\"current\"", "no-store"), (Header(last, "etag"), Header(last, "cache-control")));
        Assert.Equal("api 3", await GetAsync("/"));
    }

    [Fact]
    public async Task StaleResponse_ThatTheAppConfirms_IsServedWithTheNewHeaders()
    {
        await GetAsync("/", "re-etag: \"current\"", "re-x-kept: 1", "re-x-new: 1");
        await StoredAsync(1);
        _time.Advance(TimeSpan.FromSeconds(600));

        using var confirmed = await SendAsync("/", "re-x-new: 2", "if-none-match: \"other\"");
        Assert.Equal((HttpStatusCode.OK, "api 1"), (confirmed.StatusCode, await confirmed.Content.ReadAsStringAsync()));
        Assert.Equal("konsul; fwd=stale; fwd-status=304", Header(confirmed, "cache-status"));
        await StoredAsync(2);
        using var hit = await SendAsync("/");
        Assert.Equal(("konsul; hit", "1", "2"), (Header(hit, "cache-status"), Header(hit, "x-kept"), Header(hit, "x-new")));

        _time.Advance(TimeSpan.FromSeconds(600));
        Assert.Equal("304", await StatusAsync("/", "if-none-match: \"current\"", "re-set-cookie: a=b"));
        Assert.Equal("api 4", await GetAsync("/"));
    }

    [Theory]
    [InlineData("POST", 200, true)]
    [InlineData("DELETE", 303, true)]
    [InlineData("M-SEARCH", 200, true)]
    [InlineData("PUT", 403, false)]
    [InlineData("OPTIONS", 200, false)]
    public async Task UnsafeRequest_ThatSucceeds_InvalidatesEveryVariantOfItsUrl(string method, int status, bool invalidates)
    {
        string[][] requests = [["/a?x", "re-vary: x-lang"], ["/a?x", "re-vary: x-lang", "x-lang: de"], ["/a?y"], ["/a?x", "host: other"]];
        var before = await Task.WhenAll(requests.Select(r => GetAsync(r[0], r[1..])));
        await StoredAsync(requests.Length);
        using var change = new HttpRequestMessage(new HttpMethod(method), "/a?x") { Version = Version };
        change.VersionPolicy = HttpVersionPolicy.RequestVersionExact;
        change.Headers.Add("re-status", $"{status}");
        change.Headers.Add("cookie", "a=b");

        using var response = await _client.SendAsync(change);

        var after = await Task.WhenAll(requests.Select(r => GetAsync(r[0], r[1..])));
        Assert.Equal([invalidates, invalidates, false, false], before.Zip(after, (old, now) => old != now));
    }

    private string Date(int seconds) => _time.GetUtcNow().AddSeconds(seconds).ToString("r", CultureInfo.InvariantCulture);

    private async Task<string> StatusAsync(string target, params string[] headers)
    {
        using var response = await SendAsync(target, headers);
        return $"{(int)response.StatusCode}";
    }
}
