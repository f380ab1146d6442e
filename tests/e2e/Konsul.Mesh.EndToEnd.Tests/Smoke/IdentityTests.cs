using System.Net.Sockets;
using System.Text;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.EndToEnd.Tests.Smoke;

/// <summary>Uses openssl to check which clients a sidecar's inbound port accepts.</summary>
[Collection(nameof(SharedPair))]
public sealed class IdentityTests(PairFixture pair)
{
    private int Inbound => pair.Mesh.Sidecars["api-1"].Ports["inbound"];

    [Fact]
    public async Task Inbound_LeafOfTheMesh_IsServedOverTls13()
    {
        Assert.SkipUnless(OpenSslClient.IsInstalled, "openssl is not installed");
        var leaf = await OpenSslClient.LeafAsync(pair.Mesh, "web");

        var output = await OpenSslClient.GetAsync(Inbound, leaf);

        Assert.Contains("TLSv1.3", output, StringComparison.Ordinal);
        Assert.Contains("Verify return code: 0 (ok)", output, StringComparison.Ordinal);
        Assert.Contains("HTTP/1.1 200 OK", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Inbound_NoClientCertificate_IsRefused()
    {
        Assert.SkipUnless(OpenSslClient.IsInstalled, "openssl is not installed");

        var output = await OpenSslClient.GetAsync(Inbound);

        Assert.DoesNotContain("HTTP/1.1", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Inbound_ForeignCertificate_IsRefused()
    {
        Assert.SkipUnless(OpenSslClient.IsInstalled, "openssl is not installed");
        await using var other = await TestKit.Processes.MeshHarness.StartAsync();
        await other.AddSidecarAsync("web-1", "web", pair.Echo.Port);
        var foreign = await OpenSslClient.LeafAsync(other, "web");

        var output = await OpenSslClient.GetAsync(Inbound, [.. foreign.Take(4)]);

        Assert.DoesNotContain("HTTP/1.1", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Inbound_SessionIsNeverResumed()
    {
        Assert.SkipUnless(OpenSslClient.IsInstalled, "openssl is not installed");
        var leaf = await OpenSslClient.LeafAsync(pair.Mesh, "web");
        var session = Path.Combine(pair.Mesh.Folder, "session.pem");

        await OpenSslClient.GetAsync(Inbound, [.. leaf, "-sess_out", session]);
        var second = File.Exists(session)
            ? await OpenSslClient.GetAsync(Inbound, [.. leaf, "-sess_in", session])
            : "New, no ticket was given";

        Assert.DoesNotContain("Reused,", second, StringComparison.Ordinal);
    }

    /// <summary>Trimming or a new runtime can remove the internal members that it takes, and handshakes would only get slower.</summary>
    [Fact]
    public async Task Handshakes_OfThePrograms_ShareTheirTlsContexts()
    {
        Assert.StartsWith("api-", await pair.Api.GetStringAsync("/"), StringComparison.Ordinal);

        var programs = pair.Mesh.Sidecars.Values.Select(sidecar => sidecar.Process).Append(pair.Mesh.Server.Process);

        Assert.All(programs, program => Assert.DoesNotContain(SharedTlsContext.FallbackWarning, program.Output, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("-tls1_2")]
    [InlineData("-tls1_3")]
    public async Task GrpcPort_SessionIsNeverResumed(string version)
    {
        Assert.SkipUnless(OpenSslClient.IsInstalled, "openssl is not installed");
        string[] options = [.. await OpenSslClient.LeafAsync(pair.Mesh, "web"), version];
        var (port, session) = (pair.Mesh.Server.GrpcPort, Path.Combine(pair.Mesh.Folder, $"session{version}.pem"));

        await OpenSslClient.GetAsync(port, [.. options, "-sess_out", session]);
        var second = await OpenSslClient.GetAsync(port, File.Exists(session) ? [.. options, "-sess_in", session] : options);

        Assert.Contains("New, TLS", second, StringComparison.Ordinal);
        Assert.Contains("HTTP/1.1 ", second, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("GET / HTTP/1.1\r\nHost: api\r\n\r\n")]
    [InlineData("\0\0\0\0")]
    [InlineData("\x16\x03\x01\xff\xff garbage that looks like a handshake")]
    public async Task Inbound_Plaintext_ConnectionEndsAndOthersGoOn(string bytes)
    {
        using var client = new TcpClient();
        await client.ConnectAsync("127.0.0.1", Inbound);
        var stream = client.GetStream();
        using var answer = new MemoryStream();
        try
        {
            await stream.WriteAsync(Encoding.Latin1.GetBytes(bytes));
            client.Client.Shutdown(SocketShutdown.Send);
            await stream.CopyToAsync(answer);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            // Reset: refused as well.
        }

        Assert.DoesNotContain("HTTP/1.1", Encoding.Latin1.GetString(answer.ToArray()), StringComparison.Ordinal);
        Assert.StartsWith("api-", await pair.Api.GetStringAsync("/"), StringComparison.Ordinal);
    }
}
