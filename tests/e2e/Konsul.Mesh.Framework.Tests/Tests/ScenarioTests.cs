using System.Diagnostics;
using System.Net.Http.Json;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http.Connections;
using Microsoft.AspNetCore.SignalR.Client;

namespace FrameworkTests;

/// <summary>Each scenario has the same result with and without the mesh.</summary>
public sealed class ScenarioTests(Sites sites)
{
    [Theory]
    [InlineData("/products/latest", "200 <h1>Product 7</h1>")]
    [InlineData("/products/none", "404")]
    [InlineData("/account", "200 customer")]
    [InlineData("/bearer", "401")]
    [InlineData("/client", $"200 {Sites.ClientAddress}")]
    [InlineData("/health", "503 Unhealthy")]
    [InlineData("/grpc", "200 Serving Serving")]
    [InlineData("/forwarded/up", "200 up")]
    [InlineData("/guarded/own-client", "200 own-client")]
    [InlineData("/proxied/up", "200 up")]
    [InlineData("/proxied/missing", "404")]
    [InlineData("/signalr?transport=WebSockets&skipNegotiation=true", "200 hello Bearer secret")]
    [InlineData("/signalr?transport=WebSockets&skipNegotiation=false", "200 hello Bearer secret")]
    [InlineData("/signalr?transport=ServerSentEvents&skipNegotiation=false", "200 hello Bearer secret")]
    [InlineData("/signalr?transport=LongPolling&skipNegotiation=false", "200 hello Bearer secret")]
    public Task Get(string path, string expected) => AssertInBothAsync(expected, client => DescribeAsync(client.GetAsync(path)));

    [Theory]
    [InlineData("/call/output-cached")]
    [InlineData("/call/response-cached")]
    public Task Cache_ServesTheSecondRequest(string path) =>
        AssertInBothAsync("True", async client => $"{await client.GetStringAsync(path) == await client.GetStringAsync(path)}");

    [Fact]
    public Task RateLimiter_RefusesTheThirdRequest() => AssertInBothAsync("429", async client =>
    {
        await client.GetStringAsync("/limited");
        await client.GetStringAsync("/limited");
        return await DescribeAsync(client.GetAsync("/limited"));
    });

    [Fact]
    public Task RazorPage_NeedsItsAntiforgeryToken() => AssertInBothAsync("400, 200 ordered tea", async client =>
    {
        var token = Regex.Match(await client.GetStringAsync("/order"), "value=\"([^\"]+)\"").Groups[1].Value;
        return $"{await PostAsync("forged")}, {await PostAsync(token)}";

        Task<string> PostAsync(string value) => DescribeAsync(
            client.PostAsync("/order", new FormUrlEncodedContent([new("item", "tea"), new("__RequestVerificationToken", value)])));
    });

    /// <summary>The front fetches the keys from the back.</summary>
    [Fact]
    public Task JwtBearer_AcceptsATokenOfTheBack() => AssertInBothAsync("200 customer", async client =>
    {
        client.DefaultRequestHeaders.Authorization = new("Bearer", await client.GetStringAsync("/call/token"));
        return await DescribeAsync(client.GetAsync("/bearer"));
    });

    [Fact]
    public Task EntityFramework_StoresAnItem() => AssertInBothAsync("""/items/5 {"id":5,"name":"té"}""", async client =>
    {
        using var created = await client.PostAsJsonAsync("/forwarded/items", new { Id = 5, Name = "té" });
        return $"{created.Headers.Location} {await client.GetStringAsync("/call/items/5")}";
    });

    /// <summary>YARP passes the upgrade on to the back.</summary>
    [Theory]
    [InlineData("/hub")]
    [InlineData("/proxied/hub")]
    public Task SignalR_OfABrowser_Echoes(string path) => AssertInBothAsync("hello", async client =>
    {
        await using var hub = new HubConnectionBuilder().WithUrl(new Uri(client.BaseAddress!, path), HttpTransportType.WebSockets).Build();
        await hub.StartAsync();
        return await hub.InvokeAsync<string>("Echo", "hello");
    });

    [Fact]
    public Task BlazorServer_RendersInACircuit() => AssertInBothAsync("Interactive: False, Interactive: True", async client =>
    {
        var page = await client.GetStringAsync("/counter");
        return $"{Regex.Match(page, "Interactive: (True|False)")}, {await BlazorCircuit.RenderAsync(client.BaseAddress!, page)}";
    });

    [Fact]
    public Task Trace_HasASpanForEachHop() => AssertInBothAsync("Client /up, Server /call/up, Server /up", async client =>
    {
        var trace = ActivityTraceId.CreateRandom();
        using var request = new HttpRequestMessage(HttpMethod.Get, "/call/up");
        request.Headers.Add("traceparent", $"00-{trace}-{ActivitySpanId.CreateRandom()}-01");
        (await client.SendAsync(request)).EnsureSuccessStatusCode();

        List<string> spans = [];
        await sites.Programs.EventuallyAsync(async () =>
        {
            string[] all = [.. await SpansAsync("/spans"), .. await SpansAsync("/call/spans")];
            spans = [.. all.Where(span => span.StartsWith($"{trace} ")).Select(span => span.Split(' ', 2)[1]).Order()];
            Assert.True(spans.Count >= 3);
        });
        return string.Join(", ", spans);

        async Task<string[]> SpansAsync(string path) => (await client.GetFromJsonAsync<string[]>(path))!;
    });

    private static async Task<string> DescribeAsync(Task<HttpResponseMessage> call)
    {
        using var response = await call;
        return $"{(int)response.StatusCode} {await response.Content.ReadAsStringAsync()}".Trim();
    }

    private async Task AssertInBothAsync(string expected, Func<HttpClient, Task<string>> scenario)
    {
        foreach (var (name, site) in new[] { ("Without the mesh", sites.Unmeshed), ("With the mesh", sites.Meshed) })
        {
            using var client = Sites.ClientOf(site);
            var result = await scenario(client);
            Assert.True(result == expected, $"{name}, the result is \"{result}\" instead of \"{expected}\".\n{sites.Programs.Output}");
        }
    }
}
