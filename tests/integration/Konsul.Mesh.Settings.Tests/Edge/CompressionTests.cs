using System.IO.Compression;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Settings.Tests.Harness;
using Konsul.Mesh.TestKit;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Settings.Tests.Edge;

public sealed class CompressionTests(Apps apps) : EdgeMesh(apps)
{
    private const string AcceptsGzip = "Accept-Encoding: br, gzip";
    private const string Allowed = "service-intentions plain Sources: [{Name: web, Action: allow}];";

    private static readonly string Page = string.Join(' ', Enumerable.Range(0, 30_000));

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Text_IsCompressed_AndLosesTheHeadersThatDescribeItsBytes(bool isHttp2)
    {
        await ServeAsync("ETag: \"1\"|Accept-Ranges: bytes|Vary: Cookie");

        using var response = await SendAsync(isHttp2: isHttp2, headers: AcceptsGzip);

        Assert.Equal(Page, await DecompressAsync(response));
        Assert.Equal(("W/\"1\"", 0), ($"{response.Headers.ETag}", response.Headers.AcceptRanges.Count));
        Assert.Equal(["Cookie", "Accept-Encoding"], response.Headers.Vary);
    }

    [Theory]
    [InlineData("Accept-Encoding: identity", "")]
    [InlineData("Accept-Encoding: gzip;q=0, *", "")]
    [InlineData(AcceptsGzip, "Cache-Control: public, No-Transform")]
    [InlineData(AcceptsGzip, "X-Accel-Buffering: no")]
    [InlineData(AcceptsGzip, "Content-Encoding: br")]
    [InlineData(AcceptsGzip, "Content-Type: text/event-stream")]
    [InlineData(AcceptsGzip, "Content-Type: application/x-ndjson")]
    [InlineData(AcceptsGzip, "Content-Type: image/png")]
    [InlineData($"{AcceptsGzip}|Range: bytes=0-", "Content-Range: bytes 0-1/2")]
    public async Task Response_ThatMustNotBeCompressed_PassesUnchanged(string requestHeaders, string responseHeaders)
    {
        await ServeAsync(responseHeaders);

        using var response = await SendAsync(headers: requestHeaders.Split('|'));

        Assert.Equal(Page, await response.Content.ReadAsStringAsync());
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("Edge.Compress: false", false)]
    public async Task OptionOfTheGateway_AppliesUnlessTheRuleSaysOtherwise(string edge, bool isCompressed)
    {
        await ServeAsync("", edge, new() { CompressesResponses = true });

        using var response = await SendAsync(headers: AcceptsGzip);

        Assert.Equal(isCompressed, response.Content.Headers.ContentEncoding.Contains("gzip"));
    }

    [Theory]
    [InlineData("HEAD", null, "W/\"1\"")]
    [InlineData("GET", "W/\"1\"", "W/\"1\"")]
    [InlineData("GET", "\"1\"", "\"1\"")]
    public async Task ResponseWithoutABody_DescribesTheCopyThatTheClientHasOrWouldGet(string method, string? known, string etag)
    {
        await ServeAsync("ETag: \"1\"|Accept-Ranges: bytes");
        using var client = Client();
        using var request = new HttpRequestMessage(new(method), "/") { Headers = { AcceptEncoding = { new("gzip") } } };
        if (known is not null)
            request.Headers.Add("If-None-Match", known);

        using var response = await client.SendAsync(request);

        var isCompressed = etag.StartsWith('W');
        Assert.Equal(etag, $"{response.Headers.ETag}");
        Assert.Equal(isCompressed, response.Headers.AcceptRanges.Count == 0);
        Assert.Equal(["Accept-Encoding"], response.Headers.Vary);
    }

    [Fact]
    public async Task SlowResponse_ReachesTheClientPartByPart()
    {
        await ServeAsync("");
        Respond = async context =>
        {
            context.Response.ContentType = "text/html";
            await context.Response.WriteAsync("first\n");
            await Task.Delay(Timeout.Infinite, context.RequestAborted);
        };

        using var client = Client();
        client.DefaultRequestHeaders.AcceptEncoding.Add(new("gzip"));
        using var reader = new StreamReader(new GZipStream(await client.GetStreamAsync("/"), CompressionMode.Decompress));

        Assert.Equal("first", await reader.ReadLineAsync().WaitAsync(Eventually.DefaultTimeout));
    }

    [Fact]
    public async Task Response_ThatTheAppBreaksOff_FailsAtTheClientToo()
    {
        await ServeAsync("");
        Respond = context =>
        {
            (context.Response.ContentType, context.Response.ContentLength) = ("text/html", Page.Length + 1);
            return context.Response.WriteAsync(Page);
        };

        await Assert.ThrowsAsync<HttpRequestException>(() => SendAsync(headers: AcceptsGzip));
    }

    [Fact]
    public async Task Responses_BeyondTheConcurrencyLimitInTurn_AreAllCompressed()
    {
        await ServeAsync("");

        for (var i = 0; i < 70; i++)
        {
            using var response = await SendAsync(headers: AcceptsGzip);
            Assert.Equal(["gzip"], response.Content.Headers.ContentEncoding);
        }
    }

    [Fact]
    public async Task Cache_KeepsTheCompressedAndThePlainResponseApart()
    {
        await ServeAsync("Cache-Control: max-age=600", options: new() { ResponseCacheBytes = 8 << 20 }, more: Allowed);

        for (var round = 0; round < 2; round++)
        {
            using var compressed = await SendAsync(headers: AcceptsGzip);
            using var plain = await SendAsync();

            Assert.Equal((Page, Page), (await DecompressAsync(compressed), await plain.Content.ReadAsStringAsync()));
        }
    }

    [Fact]
    public async Task EmptyChunkedResponse_IsAValidGzipStream()
    {
        await ServeAsync("");
        Respond = context =>
        {
            context.Response.ContentType = "text/html";
            return context.Response.Body.FlushAsync();
        };

        using var response = await SendAsync(headers: AcceptsGzip);

        Assert.Equal(20, (await response.Content.ReadAsByteArrayAsync()).Length);
        Assert.Equal("", await DecompressAsync(response));
    }

    [Fact]
    public async Task Cache_DoesNotKeepAResponseThatMissedCompression()
    {
        await ServeAsync("Cache-Control: max-age=600", options: new() { ResponseCacheBytes = 8 << 20 }, more: Allowed);
        var (page, release) = (Respond, new TaskCompletionSource());
        Respond = context => context.Request.Path == "/" ? page(context) : HoldAsync(context.Response);
        using var client = Client();
        client.DefaultRequestHeaders.AcceptEncoding.Add(new("gzip"));
        var streams = await Task.WhenAll(Enumerable.Range(0, ResponseCompressor.MaxConcurrent).Select(n => client.GetStreamAsync($"/{n}")));

        using var shed = await SendAsync(headers: AcceptsGzip);
        release.SetResult();
        await Task.WhenAll(streams.Select(stream => stream.CopyToAsync(Stream.Null)));
        using var later = await SendAsync(headers: AcceptsGzip);

        Assert.Equal((Page, Page), (await shed.Content.ReadAsStringAsync(), await DecompressAsync(later)));

        async Task HoldAsync(HttpResponse response)
        {
            response.ContentType = "text/html";
            await response.WriteAsync("first");
            await release.Task;
        }
    }

    private static async Task<string> DecompressAsync(HttpResponseMessage response)
    {
        Assert.Equal(["gzip"], response.Content.Headers.ContentEncoding);
        using var reader = new StreamReader(new GZipStream(await response.Content.ReadAsStreamAsync(), CompressionMode.Decompress));
        return await reader.ReadToEndAsync();
    }

    /// <param name="headers">Of the response, separated by bars.</param>
    private Task ServeAsync(string headers, string edge = "Edge.Compress: true", ProxyEngineOptions? options = null, string more = "")
    {
        Respond = context =>
        {
            var response = context.Response;
            (response.ContentType, response.ContentLength) = ("text/html; charset=utf-8", Page.Length);
            foreach (var header in headers.Split('|', StringSplitOptions.RemoveEmptyEntries).Select(line => line.Split(": ")))
                response.Headers[header[0]] = header[1];
            response.StatusCode = response.Headers.ContentRange.Count > 0 ? 206 : 200;
            if (context.Request.Headers.IfNoneMatch.Count > 0)
                (response.StatusCode, response.ContentType, response.ContentLength) = (304, null, null);
            return response.StatusCode == 304 ? Task.CompletedTask : response.WriteAsync(Page);
        };
        return StartAsync(more + Route($"Rules: [{{{ToPlain}, {edge}}}], {Plain}"), options);
    }
}
