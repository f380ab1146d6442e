using System.Buffers.Text;
using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.Bench.Load;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Bench.Everyday;

/// <summary>A gateway's CPU time for RS256 tokens of many users with the default cache, against a plain route in the same rounds.</summary>
/// <remarks>Both routes get the same requests with the same tokens, so the ratio is that of checking them.</remarks>
internal static class JwtUserFigures
{
    private const int Users = 2000;
    private const int Rounds = 5;
    private const int Connections = 32;
    private static readonly TimeSpan RoundTime = TimeSpan.FromSeconds(2);

    public static async Task<IReadOnlyList<FigureRow>> RunAsync(PartRun run, CancellationToken cancel)
    {
        using var issuer = new TestJwt();
        await using var app = await NginxApp.StartAsync(run.Folder, run.Time, cancel);
        var (plainPort, tokenPort) = (FreePorts.Next(), FreePorts.Next());
        await ConfigureAsync(run.Server, issuer, plainPort, tokenPort, cancel);
        await run.Server.RegisterAsync("api", "api", app.Port, [], cancel);
        var bin = run.Options.KonsulBin;
        var sidecar = await KonsulSidecar.StartAsync(bin, run.Folder, "api", run.Server, ["--sidecar-for", "api"], run.Time, cancel);
        await using var sidecarProcess = sidecar.Process;
        string[] role = ["--service", "edge", "--kind", "ingress", "--listen", "127.0.0.1"];
        var gateway = await KonsulSidecar.StartGatewayAsync(bin, run.Folder, "edge", run.Server, role, run.Time, cancel);
        await using var process = gateway.Process;
        await Http.WaitForAsync(process, Address(plainPort), TimeSpan.FromSeconds(15), run.Time, cancel);
        using var anonymous = await Http.Client.GetAsync(Address(tokenPort), cancel);
        if ((int)anonymous.StatusCode != 401)
        {
            throw new BenchException($"a request without a token got {anonymous.StatusCode}");
        }

        var requests = Path.Combine(run.Folder, "jwt-users.requests");
        await File.WriteAllTextAsync(requests, string.Concat(Enumerable.Range(0, Users).Select(user => RequestOf(issuer, user))), cancel);
        await CpuAsync(plainPort);
        await CpuAsync(tokenPort);
        var rounds = new List<(double Plain, double Tokens)>();
        for (var round = 0; round < Rounds; round++)
        {
            var plain = await CpuAsync(plainPort);
            rounds.Add((plain, await CpuAsync(tokenPort)));
        }

        return
        [
            new("Gateway CPU per request, plain route", "µs", Spread.Of([.. rounds.Select(r => r.Plain)]), null),
            new($"… with JWTs of {Users:N0} users and the default cache", "µs", Spread.Of([.. rounds.Select(r => r.Tokens)]), null),
            new("… against the plain route", "×", Spread.Of([.. rounds.Select(r => r.Tokens / r.Plain)]), "≤ 2.0"),
        ];

        async Task<double> CpuAsync(int port)
        {
            var before = ProcStat.CpuMicroseconds(process.Id);
            var result = await Wrk.ReplayAsync(Address(port), Connections, RoundTime, requests, errorShare: 0, cancel);
            return (ProcStat.CpuMicroseconds(process.Id) - before) / result.Requests;
        }
    }

    private static Uri Address(int port) => new($"http://127.0.0.1:{port}{Body.Small.Path}");

    /// <summary>In the format of <c>requests.lua</c>.</summary>
    private static string RequestOf(TestJwt issuer, int user)
    {
        var claims = $$"""{"iss":"idp","aud":"shop","sub":"user-{{user}}","email":"{{user}}@example.com","exp":4000000000}""";
        var token = issuer.Sign("RS256", claims);
        var request = $"GET {Body.Small.Path} HTTP/1.1\r\nHost: 127.0.0.1\r\nAuthorization: Bearer {token}\r\n\r\n";
        return $"{request.Length}\n{request}";
    }

    private static async Task ConfigureAsync(KonsulServer server, TestJwt issuer, int plainPort, int tokenPort, CancellationToken cancel)
    {
        var modulus = Base64Url.EncodeToString(issuer.Rsa.ExportParameters(includePrivateParameters: false).Modulus);
        var jwks = Convert.ToBase64String(Encoding.UTF8.GetBytes($$"""{"keys": [{"kty": "RSA", "e": "AQAB", "n": "{{modulus}}"}]}"""));
        const string services = """ "Protocol": "http", "Services": [{"Name": "api", "Hosts": ["127.0.0.1"]}] """;
        string[] entries =
        [
            KonsulPair.HttpDefaults,
            $$"""
            {"Kind": "jwt-provider", "Name": "idp", "Issuer": "idp", "Audiences": ["shop"],
              "JSONWebKeySet": {"Local": {"JWKS": "{{jwks}}"} } }
            """,
            $$"""
            {"Kind": "ingress-gateway", "Name": "edge", "Listeners": [
              {"Port": {{plainPort}}, {{services}} },
              {"Port": {{tokenPort}}, {{services}}, "JWT": {"Providers": [{"Name": "idp"}]} }]}
            """,
        ];
        foreach (var entry in entries)
        {
            await server.PutAsync("config", JsonNode.Parse(entry), cancel);
        }
    }
}
