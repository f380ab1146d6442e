using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Cli.Tests;

/// <summary>Files as editors and shells save them. A character that cannot be decoded must never be sent as another.</summary>
public sealed class TextEncodingTests : IAsyncLifetime
{
    private const string Pem = """
        friendlyName: Köln
        -----BEGIN CERTIFICATE-----
        AAAA
        -----END CERTIFICATE-----
        -----BEGIN PRIVATE KEY-----
        BBBB
        -----END PRIVATE KEY-----
        """;

    private readonly FakeServer _server = new();
    private readonly TemporaryFolder _folder = new();

    public static TheoryData<string> UnicodeEncodings => ["utf-8", "utf-16", "utf-16BE", "utf-32"];

    public ValueTask InitializeAsync() => _server.InitializeAsync();

    public ValueTask DisposeAsync()
    {
        _folder.Dispose();
        return _server.DisposeAsync();
    }

    [Theory]
    [MemberData(nameof(UnicodeEncodings))]
    public async Task Password_WithAByteOrderMark_IsSentExactly(string encoding)
    {
        await RunAsync("acl login --username alice --password-file FILE", "päss\r\n", Encoding.GetEncoding(encoding));

        Assert.Equal("päss", (string?)JsonNode.Parse(_server.LastBody)!["Password"]);
    }

    [Theory]
    [MemberData(nameof(UnicodeEncodings))]
    public async Task SecretFields_WithAByteOrderMark_AreSentExactly(string encoding)
    {
        var run = await RunAsync("secret put db @FILE", "{\"city\": \"Köln\"}\r\n", Encoding.GetEncoding(encoding));

        Assert.True(_server.Requests.Count == 1, run.Error);
        Assert.Equal("Köln", (string?)JsonNode.Parse(_server.LastBody)!["data"]!["city"]);
    }

    [Theory]
    [InlineData("acl login --username alice --password-file FILE", "päss\n")]
    [InlineData("ca import --cert PEM --password-file FILE", "päss\n")]
    [InlineData("secret put db @FILE", "{\"city\": \"Köln\"}")]
    [InlineData("inject - --injector-config FILE", "{\"proxyImage\": \"köln\"}")]
    [InlineData("config apply FILE", "{Kind: service-defaults, Name: web, Meta: {office: \"room #1, Köln\"}}")]
    public async Task File_InLatin1_IsRefused(string commandLine, string content)
    {
        var run = await RunAsync(commandLine, content, Encoding.Latin1);

        Assert.Contains("invalid UTF-8; save the file as UTF-8", run.Error, StringComparison.Ordinal);
        Assert.Equal(65, run.Code);
        Assert.Empty(_server.Requests);
    }

    [Fact]
    public async Task Pem_WithLatin1BetweenItsBlocks_IsSent()
    {
        _server.On("GET /v1/connect/ca/rotation", """{"ActiveRootID":"aa"}""").On("PUT /v1/connect/ca/configuration", "");

        var run = await RunAsync("ca import --cert FILE", Pem, Encoding.Latin1);

        Assert.True(run.Code == 0, run.Error);
        Assert.Contains("PUT /v1/connect/ca/configuration", _server.Requests);
    }

    /// <param name="commandLine">FILE stands for a file with the content, and PEM for one with a certificate and its key.</param>
    private Task<CliRun> RunAsync(string commandLine, string content, Encoding encoding)
    {
        var file = _folder.File("input.yaml");
        var pem = _folder.File("ca.pem");
        File.WriteAllText(file, content, encoding);
        File.WriteAllText(pem, Pem);
        var arguments = commandLine.Split(' ').Select(word => word == "PEM" ? pem : word.Replace("FILE", file, StringComparison.Ordinal));
        return CliRun.OfAsync([.. arguments, "--address", _server.Address]);
    }
}
