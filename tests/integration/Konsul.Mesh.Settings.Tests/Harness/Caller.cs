using System.Collections.Immutable;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Konsul.Mesh.Settings.Tests.Vocabulary;

namespace Konsul.Mesh.Settings.Tests.Harness;

/// <summary>Plays web's app, or an ingress gateway's client: makes a row's calls in the cell's protocol.</summary>
/// <param name="isControl">A field was removed, so its timeout never fires and its background effect never comes.</param>
internal sealed class Caller(Apps apps, TestMesh mesh, bool isControl) : IRunningMesh, IDisposable
{
    private const string Host = "api.ingress.test";

    private static readonly TimeSpan Briefly = TimeSpan.FromMilliseconds(150);
    private static readonly TimeSpan Patiently = TimeSpan.FromSeconds(30);

    private readonly List<IDisposable> _held = [];

    /// <summary>How long to wait for an effect that the row expects.</summary>
    public TimeSpan Patience => isControl ? Briefly : Patiently;

    public IReadOnlyList<Instance> Visits => apps.Visits(mesh.Id);

    public IReadOnlyList<string> AccessLog => File.Exists(mesh.LogFile) ? [.. File.ReadLines(mesh.LogFile)] : [];

    public async Task<Reply> CallAsync(Request call)
    {
        using var timeout = new CancellationTokenSource(TimeoutOf(call));
        var heldBefore = _held.Count;
        try
        {
            if (mesh.CallingLibrary is { } library && mesh.Protocol != "tcp" && !call.UsesSparePort)
                return await RequestAsync(library.CreateHandler(CreateHandler()), mesh.LibraryHost, call, timeout.Token);

            var stream = await ConnectAsync(call.UsesSparePort ? "sparePort" : "port", timeout.Token);
            Reply.Handshake? handshake = null;
            if (call.Tls is { } version)
            {
                var tls = await SecureAsync(stream, version, call.HasClientCertificate, timeout.Token);
                handshake = new(tls.RemoteCertificate!.Subject, tls.SslProtocol, tls.NegotiatedCipherSuite);
                stream = tls;
            }

            var sending = mesh.Protocol == "tcp" ? SendBytesAsync(stream, call, timeout.Token) : RequestAsync(stream, call, timeout.Token);
            return await sending with { Tls = handshake };
        }
        catch (Exception e) when (e is IOException or SocketException or HttpRequestException or AuthenticationException)
        {
            return new(Reply.Closed);
        }
        catch (OperationCanceledException)
        {
            return new(Reply.Pending);
        }
        finally
        {
            if (!call.StaysOpen)
                _held[heldBefore..].ForEach(held => held.Dispose());
        }
    }

    public Task ConnectToSidecarAsync(Instance instance) => ConnectAsync(instance.Id, CancellationToken.None);

    public Task RemoveNodeAsync(string node) => mesh.RemoveAsync(node);

    /// <summary>For a test that is not a row.</summary>
    public async Task AssertAsync(params Step[] steps)
    {
        var problem = await Step.FirstProblemAsync(steps, this);
        Assert.True(problem is null, problem);
    }

    public void Dispose() => _held.ForEach(held => held.Dispose());

    /// <summary>The HTTP status that a proxy's gRPC status stands for.</summary>
    private static string HttpStatusOf(string grpcStatus) => grpcStatus switch
    {
        "4" => "504",
        "7" => "403",
        "8" => "429",
        "12" => "404",
        "13" => "400",
        "14" => "503",
        "16" => "401",
        _ => $"grpc-{grpcStatus}",
    };

    private static SocketsHttpHandler CreateHandler() => new() { UseProxy = false, UseCookies = false, AllowAutoRedirect = false };

    /// <summary>A control run waits for the reply that an impatient call expects not to get.</summary>
    private TimeSpan TimeoutOf(Request call)
    {
        if (call.IsImpatient && !isControl)
            return Briefly;
        return call.MayHang ? Patience : Patiently;
    }

    private T Hold<T>(T resource)
        where T : IDisposable
    {
        _held.Add(resource);
        return resource;
    }

    /// <param name="portName">See <see cref="TestMesh.Port"/>.</param>
    private async Task<Stream> ConnectAsync(string portName, CancellationToken cancellation)
    {
        var client = Hold(new TcpClient(AddressFamily.InterNetwork) { NoDelay = true });
        await client.ConnectAsync(IPAddress.Loopback, mesh.Port(portName), cancellation);
        return client.GetStream();
    }

    private async Task<SslStream> SecureAsync(Stream stream, SslProtocols version, bool hasCertificate, CancellationToken cancellation)
    {
        var tls = Hold(new SslStream(stream));
        await tls.AuthenticateAsClientAsync(
            new()
            {
                TargetHost = Host,
                AllowTlsResume = false,
                EnabledSslProtocols = version,
                LocalCertificateSelectionCallback = hasCertificate ? (_, _, _, _, _) => apps.Credentials.Site : null,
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
        return tls;
    }

    /// <summary>The bytes look like HTTP, and the reply does not, so that a proxy that parses them fails.</summary>
    private async Task<Reply> SendBytesAsync(Stream stream, Request call, CancellationToken cancellation)
    {
        var query = string.Join('&', call.Headers.Select(header => $"{header.Name}={header.Value}"));
        await stream.WriteAsync(Encoding.ASCII.GetBytes($"GET /?{query} HTTP/1.1\r\nHost: api\r\n\r\n"), cancellation);
        return new(await Hold(new StreamReader(stream)).ReadLineAsync(cancellation) ?? Reply.Closed);
    }

    private Task<Reply> RequestAsync(Stream stream, Request call, CancellationToken cancellation)
    {
        var connects = 0;
        var handler = CreateHandler();
        handler.ConnectCallback = (_, _) => connects++ == 0 ? new(stream) : throw new IOException("The connection is closed.");
        return RequestAsync(handler, Host, call, cancellation);
    }

    private async Task<Reply> RequestAsync(HttpMessageHandler handler, string host, Request call, CancellationToken cancellation)
    {
        var client = Hold(new HttpMessageInvoker(handler));
        var response = Hold(await client.SendAsync(Hold(MessageOf(host, call)), cancellation));
        var body = call.StaysOpen ? "" : await response.Content.ReadAsStringAsync(cancellation);

        var headers = response.Headers.NonValidated.Concat(response.Content.Headers.NonValidated).ToImmutableSortedDictionary(
            header => header.Key.ToLowerInvariant(), header => header.Value.ToString(), StringComparer.Ordinal);
        var status = headers.TryGetValue("grpc-status", out var grpcStatus) ? HttpStatusOf(grpcStatus) : $"{(int)response.StatusCode}";
        return new(headers.GetValueOrDefault(Apps.InstanceHeader) ?? status) { Headers = headers, Body = body };
    }

    private HttpRequestMessage MessageOf(string host, Request call)
    {
        var isGrpc = mesh.Protocol == "grpc";
        var method = call.Method ?? (isGrpc ? "POST" : "GET");
        var asWritten = new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true };
        var request = new HttpRequestMessage(new(method), new Uri($"http://{host}{mesh.Expand(call.Target)}", asWritten))
        {
            Version = isGrpc ? HttpVersion.Version20 : HttpVersion.Version11,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = method is "GET" or "OPTIONS" ? null : new ByteArrayContent(new byte[5]),
        };
        request.Content?.Headers.ContentType = new(isGrpc ? "application/grpc" : "text/plain");
        request.Headers.Add(Apps.MeshHeader, mesh.Id);
        foreach (var (name, value) in call.Headers)
            request.Headers.TryAddWithoutValidation(name, mesh.Expand(value));
        return request;
    }
}
