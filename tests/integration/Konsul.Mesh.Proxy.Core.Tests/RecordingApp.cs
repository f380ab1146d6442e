using Konsul.Mesh.Proxy.Core.Tests.Http.Http1;

namespace Konsul.Mesh.Proxy.Core.Tests;

/// <summary>Keeps what requests looked like when they arrived, byte by byte, and answers "ok".</summary>
internal sealed class RecordingApp : IDisposable
{
    private readonly RawApp _app;
    private string _seen = "";

    public RecordingApp() => _app = RawApp.Start(async c =>
    {
        while (await c.ReadHeadAsync() is { } head)
        {
            var body = "";
            if (head.Contains("Content-Length: ", StringComparison.Ordinal))
            {
                body = await c.ReadAsync(int.Parse(head[(head.IndexOf("Content-Length: ", StringComparison.Ordinal) + 16)..].Split('\r')[0]));
            }
            else if (head.Contains("Transfer-Encoding: chunked", StringComparison.Ordinal))
            {
                while (!body.EndsWith("0\r\n\r\n", StringComparison.Ordinal))
                {
                    body += await c.ReadAsync(1);
                }
            }

            _seen += Form(head, body) + "\n";
            await c.WriteAsync("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok");
        }
    });

    public int Port => _app.Port;

    /// <summary>Request line, headers by name, body; one request a line. Without Host and the peer's certificate, which are always there.</summary>
    public string Seen => _seen;

    public void Dispose() => _app.Dispose();

    private static string Form(string head, string body)
    {
        var lines = head.Split("\r\n", StringSplitOptions.RemoveEmptyEntries);
        var fields = lines.Skip(1)
            .Select(l => l.Split(": ", 2))
            .Select(f => $"{f[0].ToLowerInvariant()}: {f[1]}")
            .Where(f => !f.StartsWith("host:", StringComparison.Ordinal) && !f.StartsWith("x-forwarded-client-cert: By=spiffe", StringComparison.Ordinal))
            .Order(StringComparer.Ordinal);
        return string.Join(" | ", [lines[0].Replace(" HTTP/1.1", "", StringComparison.Ordinal), .. fields, .. body.Length > 0 ? [body.Replace("\r\n", "~", StringComparison.Ordinal)] : Array.Empty<string>()]);
    }
}
