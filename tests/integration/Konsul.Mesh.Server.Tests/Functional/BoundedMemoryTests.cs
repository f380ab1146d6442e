using System.IO.Compression;
using System.Net;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using Konsul.Mesh.Api.InFlight;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Functional;

/// <summary>The budgets are those of a heap of 48 MiB: 1 MiB of request bodies, 3 MiB of responses and 4 MiB of whole results.</summary>
[Trait("Suite", "long")]
public sealed class BoundedMemoryTests : IAsyncLifetime
{
    private const int ValueBytes = 400_000;
    private const int Values = 40;
    private const string AllKeys = """{"key": "AA==", "range_end": "AA==" """;

    private static readonly InFlightLimits Limits = new(48 << 20);
    private static readonly string Value = new('v', ValueBytes);

    private TestServer _server = null!;

    private MemoryBudgets Budgets => _server.Server.Api.Budgets;

    public async ValueTask InitializeAsync() => _server = await TestServer.StartAsync(change: s => s with { InFlightLimits = Limits });

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Theory]
    [InlineData("", false)]
    [InlineData("&pretty", false)]
    [InlineData("&resolve", true)]
    public async Task List_LargerThanTheBudget_ArrivesWholeInChunks(string options, bool gzip)
    {
        await FillAsync();

        var replies = await Task.WhenAll(Enumerable.Range(0, 6).Select(_ =>
            _server.SendAsync("GET", $"/v1/kv/big/?recurse{options}", null, ("Accept-Encoding", gzip ? "gzip" : "identity"))));

        Assert.All(replies, reply => Assert.Equal("chunked", reply.Headers["Transfer-Encoding"]));
        Assert.All(replies, reply => Assert.Equal(
            Enumerable.Repeat(ValueBytes, Values), JsonOf(reply).EnumerateArray().Select(e => SizeOf(e, "Value"))));
        Assert.Equal(gzip, replies.Any(reply => reply.Headers.ContainsKey("Content-Encoding")));
        await Eventually.TrueAsync(() => Budgets.Responses.Usage == (0, 0), () => "a lease was not returned");
    }

    [Fact]
    public async Task Readers_ThatStall_WaitWithinTheBudgetAndDelayNoSmallCall()
    {
        await FillAsync();
        using var stop = new CancellationTokenSource();
        var readers = Enumerable.Range(0, 10).Select(_ => _server.Client.GetAsync(
            new Uri("/v1/kv/big/?recurse", UriKind.Relative), HttpCompletionOption.ResponseHeadersRead, stop.Token)).ToList();

        await Eventually.TrueAsync(() => Budgets.Responses.Usage.Waiting == 9, () => $"{Budgets.Responses.Usage}");
        Assert.InRange(Budgets.Responses.Usage.HeldBytes, ValueBytes, Limits.Responses / 2);
        Assert.Equal(Values, (await _server.GetAsync("/v1/kv/big/?keys")).Json.GetArrayLength());

        await stop.CancelAsync();
        await Task.WhenAll(readers.Cast<Task>()).ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        readers.FindAll(reader => reader.IsCompletedSuccessfully).ForEach(reader => reader.Dispose());
        _server.Client.Dispose();
        await Eventually.TrueAsync(() => Budgets.Responses.Usage == (0, 0), () => $"{Budgets.Responses.Usage}");
    }

    [Fact]
    public async Task List_WithAHiddenKeyAtItsEnd_SaysSoInItsHeader()
    {
        await using var server = await TestServer.StartAsync(change: s => s with { ManagementToken = "root" });
        (string, string) root = ("X-Consul-Token", "root");
        var rules = """key_prefix "a" { policy = "read" }""";
        await server.SendAsync("PUT", "/v1/acl/policy", JsonSerializer.Serialize(new { Name = "a", Rules = rules }), root);
        var token = await server.SendAsync("PUT", "/v1/acl/token", """{"Policies": [{"Name": "a"}]}""", root);
        foreach (var key in (string[])["a1", "a2", "a3", "z"])
        {
            await server.SendAsync("PUT", $"/v1/kv/{key}", Value, root);
        }

        var secret = token.Json.GetProperty("SecretID").GetString()!;
        var reply = await server.SendAsync("GET", "/v1/kv/?recurse", null, ("X-Consul-Token", secret));

        Assert.Equal((3, "true"), (reply.Json.GetArrayLength(), reply.Headers["X-Consul-Results-Filtered-By-ACLs"]));
    }

    [Fact]
    public async Task Transaction_ThatListsALargeTree_ArrivesWholeInChunks()
    {
        await FillAsync();

        var reply = await _server.MustPutAsync("/v1/txn", """[{"KV": {"Verb": "get-tree", "Key": "big/"}}]""");

        Assert.Equal((Values, "chunked"), (reply.Json.GetProperty("Results").GetArrayLength(), reply.Headers["Transfer-Encoding"]));
    }

    [Fact]
    public async Task EtcdRange_TooLarge_IsRefusedAndCanBeReadInPages()
    {
        await FillAsync();

        var whole = await _server.SendAsync("POST", "/v3/kv/range", AllKeys + "}");
        var page = await _server.SendAsync("POST", "/v3/kv/range", AllKeys + """, "limit": 8}""");

        Assert.Equal(HttpStatusCode.BadRequest, whole.Status);
        Assert.Contains("in pages with a limit", whole.Text, StringComparison.Ordinal);
        Assert.Equal(Enumerable.Repeat(ValueBytes, 8), page.Json.GetProperty("kvs").EnumerateArray().Select(e => SizeOf(e, "value")));
        Assert.Equal(($"{Values}", true), (page.Json.GetProperty("count").GetString(), page.Json.GetProperty("more").GetBoolean()));
    }

    [Fact]
    public async Task EtcdDeletion_WhosePreviousValuesDoNotFit_DeletesNothing()
    {
        await FillAsync();

        var refused = await _server.SendAsync("POST", "/v3/kv/deleterange", AllKeys + """, "prev_kv": true}""");

        Assert.Equal(HttpStatusCode.BadRequest, refused.Status);
        Assert.Equal(Values, (await _server.GetAsync("/v1/kv/big/?keys")).Json.GetArrayLength());
    }

    [Fact]
    public async Task EtcdWatch_OfARevisionThatDoesNotFit_EndsAsCompacted()
    {
        await FillAsync();
        using var watch = await WatchAsync(AllKeys + """, "prev_kv": true}""");

        await _server.SendAsync("DELETE", "/v1/kv/big/?recurse");

        var result = JsonElement.Parse((await watch.ReadLineAsync())!).GetProperty("result");
        Assert.True(result.GetProperty("canceled").GetBoolean());
        Assert.True(result.TryGetProperty("compact_revision", out _));
    }

    [Fact]
    public async Task Writes_BeyondTheBudget_WaitAndSucceed()
    {
        var held = Budgets.RequestBodies.TryLease(new(new Microsoft.AspNetCore.Http.DefaultHttpContext(), TimeProvider.System), 1 << 20)!;
        var writes = FillAsync();

        await Eventually.TrueAsync(() => Budgets.RequestBodies.Usage.Waiting == Values, () => $"{Budgets.RequestBodies.Usage}");
        await _server.MustPutAsync("/v1/kv/small", "passes");
        held.Dispose();

        await writes;
        Assert.Equal(Values, (await _server.GetAsync("/v1/kv/big/?keys")).Json.GetArrayLength());
    }

    [Theory]
    [InlineData("/v1/kv/other?recurse")]
    [InlineData("/v1/health/service/web?")]
    [InlineData("/v1/catalog/service/web?")]
    [InlineData("/v1/catalog/nodes?")]
    [InlineData("/v1/session/list?")]
    [InlineData("/v1/config/service-defaults?")]
    [InlineData("/v1/acl/policies?")]
    public async Task BlockingQuery_WhileItWaits_KeepsNoOldState(string target)
    {
        await using var server = await TestServer.StartAsync(change: s => s with { ManagementToken = "root" });
        server.Client.DefaultRequestHeaders.Add("X-Consul-Token", "root");
        await server.MustPutAsync("/v1/kv/other", "watched");
        await server.MustPutAsync("/v1/kv/doomed", "value");
        using var stop = new CancellationTokenSource();
        var index = (await server.GetAsync(target)).Index;
        var query = server.Client.GetAsync(new Uri($"{target}&index={index}", UriKind.Relative), stop.Token);
        await server.UntilWaitingAsync(1);
        var old = CurrentView(server);

        await server.SendAsync("DELETE", "/v1/kv/doomed");

        await UntilCollectedAsync(old);
        Assert.False(query.IsCompleted);
        await stop.CancelAsync();
    }

    [Fact]
    public async Task EtcdWatch_WhileItWaits_KeepsNoOldState()
    {
        await _server.MustPutAsync("/v1/kv/doomed", "value");
        using var watch = await WatchAsync("""{"key": "b3RoZXI="}""");
        var old = CurrentView(_server);

        await _server.SendAsync("DELETE", "/v1/kv/doomed");

        await UntilCollectedAsync(old);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference CurrentView(TestServer server) => new(server.Server.State);

    private static Task UntilCollectedAsync(WeakReference old) => Eventually.TrueAsync(
        () =>
        {
            GC.Collect();
            return !old.IsAlive;
        },
        () => "the old state is still in memory");

    private static int SizeOf(JsonElement entry, string field) => entry.GetProperty(field).GetBytesFromBase64().Length;

    private static JsonElement JsonOf(Reply reply)
    {
        if (!reply.Headers.ContainsKey("Content-Encoding"))
        {
            return reply.Json;
        }

        using var gzip = new GZipStream(new MemoryStream(reply.Body), CompressionMode.Decompress);
        using var document = JsonDocument.Parse(gzip);
        return document.RootElement.Clone();
    }

    private Task FillAsync() => Task.WhenAll(Enumerable.Range(0, Values).Select(i => _server.MustPutAsync($"/v1/kv/big/{i}", Value)));

    /// <returns>The watch's lines after the one that confirms it.</returns>
    private async Task<StreamReader> WatchAsync(string create)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, "/v3/watch");
        request.Content = new StringContent($$"""{"create_request": {{create}} }""", Encoding.UTF8);
        var response = await _server.Client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        var lines = new StreamReader(await response.Content.ReadAsStreamAsync());
        Assert.Contains("created", await lines.ReadLineAsync(), StringComparison.Ordinal);
        return lines;
    }
}
