using System.Diagnostics;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.EndToEnd.Tests.Workloads;

/// <summary>Real databases and their own clients, behind proxies with default settings.</summary>
public sealed class SlowDatabaseTests(ITestOutputHelper output) : IAsyncDisposable
{
    /// <summary>Enough reports for a baseline, or for a finding that would be wrong.</summary>
    private static readonly TimeSpan SeveralReports = TimeSpan.FromSeconds(22);

    private readonly HttpClient _http = new();
    private readonly CancellationTokenSource _ended = new();
    private readonly int _database = FreePorts.Next();
    private MeshHarness _mesh = null!;

    /// <summary>The seconds that the next query takes.</summary>
    private volatile string _delay = "0.001";

    [Theory]
    [InlineData("postgres", "2.2", @"take about 2\.\ds")]
    [InlineData("postgres with TLS", "2.2", @"take about 2\.\ds")]
    [InlineData("mariadb", "2.2", @"take about 2\.\ds")]
    [InlineData("redis", "2.2", @"take about 2\.\ds")]
    [InlineData("postgres", "3600", "a client has been waiting")]
    public async Task ExplainOfTheIngress_NamesTheDatabaseThreeHopsBelow(string kind, string delay, string figures)
    {
        _mesh = await MeshHarness.StartAsync();
        var (port, query) = await StartDatabaseAsync(kind);
        var ingress = await StartChainAsync(port, query);
        _ = KeepCallingAsync(ingress);
        await Task.Delay(SeveralReports);
        Assert.Matches(@"reviews +db +tcp .* \d+(\.\d)?ms", await Ctl.StandardOutputAsync(_mesh, "edges"));
        Assert.Equal(0, (await Ctl.RunAsync(_mesh, "check", "--strict")).Code);

        _delay = delay;
        var clock = Stopwatch.StartNew();
        await Eventually.HoldsAsync("explain names the database", async () =>
        {
            await Task.Delay(TimeSpan.FromSeconds(1));
            var (_, text) = await Ctl.RunAsync(_mesh, "explain", "ingress", "productpage");
            return Regex.IsMatch(text, $"reviews => db became slow .*{figures}") ? null : text;
        });

        output.WriteLine($"{kind}: named after {clock.Elapsed.TotalSeconds:0} s");
        Assert.Contains("reviews => db became slow", (await Ctl.RunAsync(_mesh, "check")).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task BlockingCommands_Listeners_AndReplicas_RaiseNothingWhenTheyFallIdle()
    {
        _mesh = await MeshHarness.StartAsync();
        var (postgres, query) = await StartDatabaseAsync("postgres");
        var (redis, queue) = (_mesh.Keep(await RedisProcess.StartAsync()), FreePorts.Next());
        await _mesh.AddSidecarAsync("queue", "queue", redis.Port);
        var ingress = await StartChainAsync(postgres, query, "--upstream", $"queue:{queue}");
        _ = KeepCallingAsync(ingress);
        _mesh.Keep(await RedisProcess.StartAsync("--replicaof", "127.0.0.1", $"{queue}"));
        _mesh.Keep(Shell($"exec redis-cli -p {queue} -r -1 blpop jobs 0"));
        _mesh.Keep(Shell($"exec redis-cli -p {queue} subscribe news"));
        _mesh.Keep(Shell($"exec {Psql("disable")} -c 'listen news' -c '\\! sleep 100'"));
        await using (Shell($"exec redis-cli -p {redis.Port} -r -1 -i 0.05 rpush jobs 1"))
            await Task.Delay(SeveralReports);

        await Task.Delay(SeveralReports);

        Assert.Matches(@"reviews +queue .*waiting=\d+", await Ctl.StandardOutputAsync(_mesh, "edges"));
        var (code, findings) = await Ctl.RunAsync(_mesh, "check", "--strict");
        Assert.True(code == 0, findings);
        Assert.Contains("No step fails", (await Ctl.RunAsync(_mesh, "explain", "reviews", "queue")).Output, StringComparison.Ordinal);
    }

    public async ValueTask DisposeAsync()
    {
        await _ended.CancelAsync();
        _ended.Dispose();
        _http.Dispose();
        await (_mesh?.DisposeAsync() ?? default);
    }

    private static ProgramProcess Shell(string command) => ProgramProcess.Start("client", "/bin/sh", ["-c", command]);

    private string Psql(string tls) =>
        $"psql -X 'postgresql://postgres:{PostgresProcess.SuperuserPassword}@127.0.0.1:{_database}/postgres?sslmode={tls}'";

    /// <returns>Its port, and the command that runs a query through the mesh.</returns>
    private async Task<(int Port, Func<string> Query)> StartDatabaseAsync(string kind)
    {
        Assert.SkipUnless(PostgresProcess.Binaries is not null && MariaDbProcess.IsInstalled, "PostgreSQL and MariaDB are needed");
        if (kind == "redis")
        {
            var redis = _mesh.Keep(await RedisProcess.StartAsync("--enable-debug-command", "yes"));
            return (redis.Port, () => $"redis-cli -p {_database} debug sleep {_delay}");
        }

        if (kind == "mariadb")
        {
            var mariadb = _mesh.Keep(await MariaDbProcess.CreateAsync());
            await mariadb.QueryAsync("CREATE USER app");
            return (mariadb.Port, () => $"mariadb --no-defaults -h 127.0.0.1 -P {_database} -u app -e 'select sleep({_delay})'");
        }

        var postgres = _mesh.Keep(await PostgresProcess.CreateAsync());
        if (kind != "postgres")
        {
            using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
            using var certificate = new CertificateRequest("CN=db", key, HashAlgorithmName.SHA256)
                .CreateSelfSigned(DateTimeOffset.UtcNow.AddHours(-1), DateTimeOffset.UtcNow.AddHours(1));
            await postgres.UseTlsAsync($"{certificate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n");
        }

        return (postgres.Port, () => $"{Psql(kind == "postgres" ? "disable" : "require")} -c 'select pg_sleep({_delay})'");
    }

    /// <returns>The port of the ingress, which calls productpage. That calls reviews, which runs the query.</returns>
    private async Task<int> StartChainAsync(int databasePort, Func<string> query, params string[] optionsOfReviews)
    {
        var (ingress, toReviews) = (FreePorts.Next(), FreePorts.Next());
        var reviews = _mesh.Keep(await FakeApp.StartAsync(async http =>
        {
            await using var client = Shell($"exec {query()}");
            var code = await client.WaitForExitAsync().WaitAsync(_ended.Token);
            http.Response.StatusCode = code == 0 ? StatusCodes.Status200OK : StatusCodes.Status500InternalServerError;
        }));
        var page = _mesh.Keep(await FakeApp.StartAsync(async http =>
            await http.Response.WriteAsync(await _http.GetStringAsync($"http://127.0.0.1:{toReviews}/", _ended.Token))));
        await _mesh.AddSidecarAsync("db", "db", databasePort);
        await _mesh.AddSidecarAsync("reviews", "reviews", reviews.Port, ["--upstream", $"db:{_database}", .. optionsOfReviews]);
        await _mesh.AddSidecarAsync("productpage", "productpage", page.Port, "--upstream", $"reviews:{toReviews}");
        await _mesh.Server.PutAsync("/v1/config", new { Kind = "service-defaults", Name = "productpage", Protocol = "http" });
        var service = new { Name = "productpage", Hosts = (string[])["*"] };
        var listener = new { Port = ingress, Protocol = "http", Services = new[] { service } };
        await _mesh.Server.PutAsync("/v1/config", new { Kind = "ingress-gateway", Name = "ingress", Listeners = new[] { listener } });
        await _mesh.AddGatewayAsync("ingress", "ingress");
        return ingress;
    }

    /// <summary>One call at a time, so that none is left to end when a query hangs.</summary>
    private async Task KeepCallingAsync(int port)
    {
        var ended = _ended.Token;
        while (!ended.IsCancellationRequested)
        {
            Task call = _http.GetAsync($"http://127.0.0.1:{port}/", ended);
            await Task.WhenAll(call, Task.Delay(250, ended)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
