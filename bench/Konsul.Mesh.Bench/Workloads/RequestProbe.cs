using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using Konsul.Mesh.Bench.Certificates;
using Konsul.Mesh.Bench.Pairs;

namespace Konsul.Mesh.Bench.Workloads;

/// <summary>Sends a request byte for byte as the load generator does, and checks the response and what the app received.</summary>
internal static class RequestProbe
{
    public static async Task RunAsync(ProxyPair pair, RawRequest request, CancellationToken cancel)
    {
        var (status, body) = await SendAsync(pair, request, cancel);
        var (expectedStatus, expected) = request.ExpectsError ? ("500", Body.Error) : ("200", Body.Api);
        if (status != expectedStatus || body != Encoding.ASCII.GetString(expected.Bytes))
        {
            throw new BenchException($"{request.Method} {request.Target} returned {status}: {body}");
        }

        if (request.ExpectsError)
        {
            return;
        }

        var (_, echo) = await SendAsync(pair, request with { Headers = [.. request.Headers, $"{NginxApp.EchoHeader}: request"] }, cancel);
        var token = request.Headers.Single(h => h.StartsWith("authorization:", StringComparison.OrdinalIgnoreCase)).Split(": ")[1];
        if (echo != $"{request.Method} {request.Target} {token} {Encoding.ASCII.GetString(request.Body)}")
        {
            throw new BenchException(
                $"the app did not receive {request.Method} {request.Target} as sent: {echo[..Math.Min(echo.Length, 200)]}");
        }
    }

    public static async Task<(string Status, string Body)> SendAsync(ProxyPair pair, RawRequest request, CancellationToken cancel)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        deadline.CancelAfter(TimeSpan.FromSeconds(10));
        using var client = new TcpClient(AddressFamily.InterNetwork) { NoDelay = true };
        await client.ConnectAsync(IPAddress.Loopback, pair.OutboundPort, deadline.Token);
        await using Stream stream = pair.IsEdge
            ? new SslStream(client.GetStream(), false, (_, _, _, _) => true)
            : client.GetStream();
        if (stream is SslStream tls)
        {
            await tls.AuthenticateAsClientAsync(new() { TargetHost = MeshCertificates.ServerName }, deadline.Token);
        }

        await stream.WriteAsync(request.ToBytes(), deadline.Token);
        using var reader = new StreamReader(stream, Encoding.Latin1);
        List<string> head = [];
        while (await reader.ReadLineAsync(deadline.Token) is { Length: > 0 } line)
        {
            head.Add(line);
        }

        var length = head.Find(h => h.StartsWith("content-length:", StringComparison.OrdinalIgnoreCase))
            ?? throw new BenchException($"{request.Method} {request.Target} returned no Content-Length: {string.Join(" | ", head)}");
        var body = new char[int.Parse(length.Split(':')[1], CultureInfo.InvariantCulture)];
        return (head[0].Split(' ')[1], new string(body, 0, await reader.ReadBlockAsync(body, deadline.Token)));
    }
}
