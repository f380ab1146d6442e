using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Konsul.Mesh.Settings.Tests.Harness;

/// <summary>
/// Makes calls in the cell's protocol. Each yields the letter of the app that replied, else an HTTP status, <c>closed</c> or
/// <c>pending</c>. Calls are separated by semicolons and consist of these words:
/// <code>
/// PUT /path name=value   method, path and headers; hold=1 keeps the call open
/// &lt;name &gt;name &gt;body     also yields a header that the app received, a response header or the body
/// *N                     makes N calls, with # replaced by their number
/// @name                  goes to another TestMesh.Port
/// connect                only opens a connection
/// impatient              expects to stay pending
/// tls, tls12             also yields the certificate, version and cipher suite
/// visits, log, -c        no call: yields Apps.Visits or the sorted access log, or removes an instance or a proxy
/// </code>
/// </summary>
/// <param name="isControl">A field was removed, so its timeout never fires and its background effect never comes.</param>
internal sealed class Caller(Apps apps, TestMesh mesh, bool isControl) : IDisposable
{
    private static readonly TimeSpan Briefly = TimeSpan.FromMilliseconds(150);
    private static readonly TimeSpan Patiently = TimeSpan.FromSeconds(30);

    private readonly List<IDisposable> _held = [];
    private string _handshake = "";

    public TimeSpan Patience => isControl ? Briefly : Patiently;

    public async Task<string> RunAsync(string calls)
    {
        var outcomes = new List<string>();
        foreach (var call in mesh.Expand(calls).Split("; "))
        {
            var outcome = "";
            for (var i = 0; i < int.Parse(After('*', call.Split(' ')) ?? "1"); i++)
                outcome += await StepAsync(call.Replace("#", $"{i}", StringComparison.Ordinal).Split(' '));
            outcomes.Add(outcome);
        }

        return string.Join(' ', outcomes);
    }

    public void Dispose() => _held.ForEach(held => held.Dispose());

    private static string? After(char prefix, string[] words) => words.FirstOrDefault(w => w[0] == prefix)?[1..];

    private async Task<string> StepAsync(string[] words)
    {
        switch (words[0])
        {
            case "connect":
                await ConnectAsync(words, CancellationToken.None);
                return "open";
            case "visits":
                return apps.Visits(mesh.Id);
            case "log":
                return mesh.Expand("$log") is var log && File.Exists(log) ? string.Join(',', File.ReadLines(log).Distinct().Order()) : "";
            case ['-', .. var node]:
                await mesh.RemoveAsync(node);
                return "-";
        }

        var hangs = words.Any(w => w.StartsWith("hang=", StringComparison.Ordinal));
        using var timeout = new CancellationTokenSource(
            words[0] == "impatient" && !isControl ? Briefly : hangs ? Patience : Patiently);
        var before = _held.Count;
        try
        {
            var stream = await ConnectAsync(words, timeout.Token);
            return await (mesh.Protocol == "tcp" ? SendAsync(stream, words, timeout.Token) : RequestAsync(stream, words, timeout.Token))
                + _handshake;
        }
        catch (Exception e) when (e is IOException or SocketException or HttpRequestException or AuthenticationException)
        {
            return "closed";
        }
        catch (OperationCanceledException)
        {
            return "pending";
        }
        finally
        {
            if (!words.Contains("hold=1"))
                _held[before..].ForEach(held => held.Dispose());
        }
    }

    private T Hold<T>(T resource)
        where T : IDisposable
    {
        _held.Add(resource);
        return resource;
    }

    private async Task<Stream> ConnectAsync(string[] words, CancellationToken cancellation)
    {
        _handshake = "";
        var client = Hold(new TcpClient(AddressFamily.InterNetwork) { NoDelay = true });
        await client.ConnectAsync(IPAddress.Loopback, mesh.Port(After('@', words) ?? "port"), cancellation);
        if (words[0] is not ("tls" or "tls12"))
            return client.GetStream();
        var tls = Hold(new SslStream(client.GetStream()));
        await tls.AuthenticateAsClientAsync(
            new()
            {
                TargetHost = "api.ingress.test",
                AllowTlsResume = false,
                EnabledSslProtocols = words[0] == "tls" ? SslProtocols.None : Enum.Parse<SslProtocols>(words[0], ignoreCase: true),
                ApplicationProtocols = mesh.Protocol == "grpc" ? [SslApplicationProtocol.Http2] : null,
                CertificateChainPolicy = new()
                {
                    TrustMode = X509ChainTrustMode.CustomRootTrust,
                    CustomTrustStore = { apps.Credentials.Certs.Root },
                    RevocationMode = X509RevocationMode.NoCheck,
                },
                RemoteCertificateValidationCallback = (_, _, _, errors) => (errors & ~SslPolicyErrors.RemoteCertificateNameMismatch) == 0,
            },
            cancellation);
        _handshake = $" {(tls.RemoteCertificate!.Subject == "CN=site" ? "site" : "mesh")} {tls.SslProtocol} {tls.NegotiatedCipherSuite}";
        return tls;
    }

    /// <summary>The bytes look like HTTP, and the reply does not, so that a proxy that parses them fails.</summary>
    private async Task<string> SendAsync(Stream stream, string[] words, CancellationToken cancellation)
    {
        var query = string.Join('&', words.Where(w => w.Contains('=', StringComparison.Ordinal)));
        await stream.WriteAsync(Encoding.ASCII.GetBytes($"GET /?{query} HTTP/1.1\r\nHost: api\r\n\r\n"), cancellation);
        return await Hold(new StreamReader(stream)).ReadLineAsync(cancellation) ?? "closed";
    }

    private async Task<string> RequestAsync(Stream stream, string[] words, CancellationToken cancellation)
    {
        var (isGrpc, connects) = (mesh.Protocol == "grpc", 0);
        var client = Hold(new HttpMessageInvoker(new SocketsHttpHandler
        {
            UseProxy = false,
            UseCookies = false,
            AllowAutoRedirect = false,
            ConnectCallback = (_, _) => connects++ == 0 ? new(stream) : throw new IOException("The connection is closed."),
        }));
        var method = words[0].All(char.IsUpper) ? words[0] : isGrpc ? "POST" : "GET";
        var uri = new Uri(
            $"http://api.ingress.test/{After('/', words)}", new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true });
        var request = Hold(new HttpRequestMessage(new(method), uri)
        {
            Version = isGrpc ? HttpVersion.Version20 : HttpVersion.Version11,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = method == "GET" ? null : new ByteArrayContent(new byte[5]),
        });
        request.Content?.Headers.ContentType = new(isGrpc ? "application/grpc" : "text/plain");
        request.Headers.Add("mesh", mesh.Id);
        foreach (var header in words.Where(w => w[0] != '/').Select(w => w.Split('=', 2)).Where(h => h.Length > 1))
            request.Headers.TryAddWithoutValidation(header[0], header[1]);

        var response = Hold(await client.SendAsync(request, cancellation));
        var body = words.Contains("hold=1") ? "" : await response.Content.ReadAsStringAsync(cancellation);
        var status = Header("grpc-status") switch
        {
            null => $"{(int)response.StatusCode}",
            "4" => "504",
            "7" => "403",
            "8" => "429",
            "12" => "404",
            "13" => "400",
            "14" => "503",
            "16" => "401",
            var other => $"grpc-{other}",
        };
        var shown = words.Where(w => w[0] is '<' or '>').Select(w => w == ">body" ? body : Header(w[0] == '<' ? $"seen-{w[1..]}" : w[1..]));
        return string.Join(' ', shown.Select(value => value ?? "none").Prepend(Header("app") ?? status));

        string? Header(string name) => response.Headers.NonValidated.TryGetValues(name, out var values) ? values.ToString() : null;
    }
}
