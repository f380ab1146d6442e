using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Tests.Functional;

public sealed class MonitorRedactionTests(SharedServer shared) : IClassFixture<SharedServer>
{
    [Theory]
    [InlineData("loglevel=debug")]
    [InlineData("loglevel=trace&logjson")]
    public async Task Monitor_AnotherCallersToken_IsMasked(string query)
    {
        var server = shared.Server;
        using var response = await server.Client.GetAsync($"/v1/agent/monitor?{query}", HttpCompletionOption.ResponseHeadersRead);
        using var reader = new StreamReader(await response.Content.ReadAsStreamAsync());

        await server.GetAsync("/v1/catalog/nodes?token=s3cret&stale");
        var log = server.Parts.Logging.Factory.CreateLogger("Konsul.Mesh.Test");
        using (log.BeginScope("https://u:s3cret@h"))
        {
            log.Log(LogLevel.Warning, 0, "last line", new IOException("h,password=s3cret"), (s, _) => s);
        }

        var seen = "";
        while (!seen.Contains("last line", StringComparison.Ordinal))
        {
            seen += await reader.ReadLineAsync() ?? throw new EndOfStreamException(seen);
        }

        Assert.Contains("/v1/catalog/nodes?token=****&stale", seen, StringComparison.Ordinal);
        Assert.DoesNotContain("s3cret", seen, StringComparison.Ordinal);
    }
}
