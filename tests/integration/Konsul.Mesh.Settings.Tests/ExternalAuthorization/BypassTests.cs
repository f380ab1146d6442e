using System.Net;
using System.Net.Sockets;
using System.Text;
using Konsul.Mesh.Settings.Tests.Harness;
using Konsul.Mesh.Settings.Tests.Vocabulary;
using Konsul.Mesh.TestKit;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Instance;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Outcome;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Request;

namespace Konsul.Mesh.Settings.Tests.ExternalAuthorization;

/// <summary>No kind of traffic reaches the app without its check.</summary>
public sealed class BypassTests(Apps apps) : CheckedMesh(apps)
{
    [Theory]
    [InlineData("api")]
    [InlineData("web")]
    public async Task Tcp_IsRefused(string owner)
    {
        await StartAsync(CellOf(owner) ^ Cell.Http1 ^ Cell.Tcp, "mesh mesh");
        await AssertAsync(Call().Reaches(FirstApi));

        await WriteAsync(On(owner, $"{Config(isGrpc: true)}, FailureModeAllow: true"));

        await AssertAsync(Call().Gets(ConnectionClosed));
    }

    [Theory]
    [InlineData("api", false)]
    [InlineData("web", false)]
    [InlineData("global", true)]
    public async Task OpenTcpConnection_EndsWhenACheckIsAdded(string owner, bool isExternal)
    {
        await StartAsync((CellOf(owner) ^ Cell.Http1 ^ Cell.Tcp) | (isExternal ? Cell.External : Cell.Local), "mesh mesh");
        using var client = new TcpClient(AddressFamily.InterNetwork);
        await client.ConnectAsync(IPAddress.Loopback, Mesh.Port("port"));
        await client.GetStream().WriteAsync("hello\n"u8.ToArray());
        using var reader = new StreamReader(client.GetStream());
        Assert.Equal(FirstApi.Id, await reader.ReadLineAsync());

        await WriteAsync(On(owner, Config(isGrpc: true)));

        var ending = await Record.ExceptionAsync(() => reader.ReadToEndAsync().WaitAsync(Eventually.DefaultTimeout));
        Assert.True(ending is null or IOException, $"{ending}");
    }

    [Fact]
    public async Task TcpCaller_OfAnHttpService_IsChecked()
    {
        const string TcpUpstream = "service-defaults web UpstreamConfig.Defaults.Protocol: tcp;";
        await StartAsync(CellOf("api"), TcpUpstream + On("api", Config(isGrpc: false)));

        await AssertAsync(Call().Gets(Status(401)), CallAs("alice").Reaches(FirstApi));
    }

    [Fact]
    public async Task UndeclaredProtocol_ChecksHttpAndRefusesTheRest()
    {
        await StartAsync(CellOf("api"), "mesh mesh");
        await WriteAsync("proxy-defaults global");
        Assert.StartsWith("HTTP/1.1 400", await HeadAsync("\0\0 binary\r\n\r\n"));

        await WriteAsync(On("api", Config(isGrpc: false)));

        Assert.Equal("", await HeadAsync("\0\0 binary\r\n\r\n"));
        await AssertAsync(Call().Gets(Status(401)), CallAs("alice").Reaches(FirstApi));
    }

    [Fact]
    public async Task PermissiveMode_BecomesStrict()
    {
        await StartAsync(
            CellOf("api"), "mesh mesh AllowEnablingPermissiveMutualTLS: true; proxy-defaults global MutualTLSMode: permissive");
        Assert.True(Mesh.Destination.Inbound!.IsPermissive);

        await WriteAsync(On("api", Config(isGrpc: false)));

        Assert.False(Mesh.Destination.Inbound!.IsPermissive);
    }

    [Theory]
    [InlineData("global", false)]
    [InlineData("global", true)]
    [InlineData("api", false)]
    public async Task TerminatingGateway_RunsMeshWideChecksAndDeniesWithOthers(string owner, bool isService)
    {
        await StartAsync(CellOf("api") | Cell.External, On(owner, $"{Config(isGrpc: false, isService)}, FailureModeAllow: true"));

        var forging = CallAs("alice").WithHeader("x-user", "root");
        if (owner == "global")
        {
            await AssertAsync(
                Call().Gets(Status(401), AppSeesNoHeader("x-user")),
                forging.Reaches(FirstApi, AppSeesHeader("x-user", "alice")));
        }
        else
        {
            await AssertAsync(Call().Gets(Status(403), AppSeesNoHeader("x-user")), forging.Gets(Status(403), AppSeesNoHeader("x-user")));
        }
    }

    [Theory]
    [InlineData("api")]
    [InlineData("web")]
    public async Task ResponseCache_ServesNothingWhileThereIsACheck(string owner)
    {
        await StartAsync(CellOf("web"), "mesh mesh", echoes: true);
        await AssertAsync(Calls(2).AllGet(Status(200)));
        Assert.Equal(1, Authorizer.AppRequests);

        await WriteAsync(On(owner, Config(isGrpc: false)));
        await AssertAsync(Call().Gets(Status(401)), Calls(2, "/?public").AllGet(Status(200)));
        Assert.Equal(3, Authorizer.AppRequests);

        await WriteAsync($"service-defaults {owner}");
        await AssertAsync(Call().Gets(Status(200)));
    }

    [Theory]
    [InlineData("api")]
    [InlineData("web")]
    public async Task UpgradesAndTrailers_CannotForgeHeaders(string owner)
    {
        const string Start = "/ HTTP/1.1\r\nHost: api.ingress.test\r\nx-user: root\r\n";
        const string Upgrade = $"GET {Start}Connection: upgrade, x-user\r\nUpgrade: echo\r\n";
        await StartAsync(CellOf(owner), On(owner, $"{Config(isGrpc: true)}, WithRequestBody.MaxRequestBytes: 10"), echoes: true);

        Assert.StartsWith("HTTP/1.1 401", await HeadAsync($"{Upgrade}\r\n"));
        Assert.Matches("^HTTP/1.1 101.*;user: alice;", await HeadAsync($"{Upgrade}Authorization: alice\r\n\r\n"));
        Assert.Contains(";trailers: sum;", await HeadAsync(
            $"POST {Start}Authorization: anonymous\r\nTransfer-Encoding: chunked\r\nTrailer: x-user, x_user, sum\r\n\r\n"
            + "1\r\na\r\n0\r\nx-user: root\r\nx_user: root\r\nsum: 1\r\n\r\n"));
    }

    /// <returns>The lines of the response head, each followed by a semicolon.</returns>
    private async Task<string> HeadAsync(string request)
    {
        using var client = new TcpClient(AddressFamily.InterNetwork);
        await client.ConnectAsync(IPAddress.Loopback, Mesh.Port("port"));
        await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes(request));
        using var reader = new StreamReader(client.GetStream());
        var head = "";
        try
        {
            while (await reader.ReadLineAsync() is { Length: > 0 } line)
                head += $"{line};";
            return head;
        }
        catch (IOException)
        {
            return head;
        }
    }
}
