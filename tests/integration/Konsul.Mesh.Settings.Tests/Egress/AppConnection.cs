using System.Net.Security;
using System.Security.Authentication;
using System.Text;

namespace Konsul.Mesh.Settings.Tests.Egress;

/// <summary>An app's connection. Each call yields the server's line, an HTTP error status or <see cref="Closed"/>.</summary>
internal sealed class AppConnection(Stream stream) : IDisposable
{
    public const string Closed = "closed";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private Stream _stream = stream;

    public Stream Stream => _stream;

    /// <summary>The certificate is not under test.</summary>
    public async Task<bool> HandshakeAsync(string sni, SslStreamCertificateContext? identity = null)
    {
        var tls = (SslStream)(_stream = new SslStream(_stream));
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = sni,
            AllowTlsResume = false,
            ClientCertificateContext = identity,
            RemoteCertificateValidationCallback = (_, certificate, _, _) => certificate is not null,
        };
        var error = await Record.ExceptionAsync(() => tls.AuthenticateAsClientAsync(options).WaitAsync(Patience));
        Assert.True(error is null or IOException or AuthenticationException, $"{error}");
        return error is null;
    }

    public async Task<string> TlsAsync(string sni) => await HandshakeAsync(sni) ? await SendAsync("ping") : Closed;

    public async Task<string> SendAsync(string line) =>
        await Record.ExceptionAsync(async () => await _stream.WriteAsync(Encoding.ASCII.GetBytes($"{line}\r\n"))) is IOException
            ? Closed
            : await ReadAsync();

    public async Task<string> GetAsync(string host, string path = "/")
    {
        if ((await SendAsync($"GET {path} HTTP/1.1\r\nHost: {host}\r\n")).Split(' ') is not [_, var status, ..]) return Closed;
        while (await ReadAsync() is [_, ..] header) Assert.NotEqual(Closed, header);
        return status == "200" ? await ReadAsync() : status;
    }

    public async Task<string> ReadAsync()
    {
        var (line, next) = (new StringBuilder(), new byte[1]);
        try
        {
            while (await _stream.ReadAsync(next).AsTask().WaitAsync(Patience) > 0)
            {
                if (next[0] == '\n') return line.ToString().Trim();
                line.Append((char)next[0]);
            }

            return Closed;
        }
        catch (IOException)
        {
            return Closed;
        }
    }

    public void Dispose() => _stream.Dispose();
}
