using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using System.Text.RegularExpressions;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.EndToEnd.Tests.Clients;

/// <summary>The guide's commands and entries, against Pebble, the test CA of Let's Encrypt.</summary>
public sealed class AcmeTests
{
    private const string Site = "shop.example.com";

    private readonly int _httpPort = FreePorts.Next();
    private readonly int _httpsPort = FreePorts.Next();
    private readonly int _caPort = FreePorts.Next();
    private readonly int _caManagementPort = FreePorts.Next();
    private MeshHarness _mesh = null!;

    [Theory]
    [InlineData("lego")]
    [InlineData("certbot")]
    public async Task Client_IssuesAndRenews_AndTheGatewayServesEachCertificate(string client)
    {
        foreach (var tool in (string[])[client, "pebble", "curl"])
            Assert.SkipWhen(Programs.Find(tool) is null, $"{tool} is not installed");
        await using var mesh = _mesh = await MeshHarness.StartAsync();
        var app = mesh.Keep(await FakeApp.StartAsync(context => context.Response.WriteAsync("shop")));
        await mesh.AddSidecarAsync("web", "web", app.Port);
        await WriteEntriesAsync(Blocks("yaml")[0]);
        await mesh.AddGatewayAsync("ingress", "edge", "--acme-webroot", Directory.CreateDirectory(InFolder("webroot")).FullName);
        Directory.CreateDirectory(InFolder("certificates"));
        await StartCaAsync();
        var (issue, renew) = CommandsOf(client);

        await RunAsync(issue);
        await WriteEntriesAsync(Blocks("yaml")[1]);
        var first = await ServedSerialAsync(previous: "");
        var redirect = await RunAsync(Curl("http", _httpPort, "%{http_code} %{redirect_url}") + " -o /dev/null");
        Assert.Equal($"308 https://{Site}:{_httpsPort}/", redirect);

        // The redirect is in force now, and must not take the challenge.
        await RunAsync(renew);
        await ServedSerialAsync(previous: first);
    }

    private static string Curl(string scheme, int port, string format) =>
        $"curl -sS --noproxy '*' --cacert root.pem --resolve {Site}:{port}:127.0.0.1 -w '{format}' {scheme}://{Site}:{port}/";

    private string InFolder(string name) => Path.Combine(_mesh.Folder, name);

    private List<string> Blocks(string language)
    {
        var guide = File.ReadAllText(Path.Combine(Programs.Root, "docs", "guides", "acme.md"))
            .Replace("/var/lib/acme", _mesh.Folder)
            .Replace("-o konsul ", "")
            .Replace("Port: 80", $"Port: {_httpPort}")
            .Replace("Port: 443", $"Port: {_httpsPort}");
        return [.. Regex.Matches(guide, $"```{language}\n(.*?)\n```", RegexOptions.Singleline).Select(block => block.Groups[1].Value)];
    }

    private (string Issue, string Renew) CommandsOf(string client)
    {
        var command = Blocks("sh").Single(block => block.StartsWith(client, StringComparison.Ordinal));
        var server = $"--server https://localhost:{_caPort}/dir";
        if (client == "lego")
        {
            var options = $"{command[..^" run".Length]} {server}";
            return ($"{options} run", $"{options} renew --days 9999 --no-random-sleep");
        }

        var local = $"{server} --config-dir certbot --work-dir certbot --logs-dir certbot";
        return ($"{command} {local} --no-eff-email", $"certbot renew {local} --force-renewal --no-random-sleep-on-renew");
    }

    private async Task WriteEntriesAsync(string entries)
    {
        await File.WriteAllTextAsync(InFolder("edge.yaml"), entries);
        await Ctl.StandardOutputAsync(_mesh, "config", "write", InFolder("edge.yaml"));
    }

    /// <summary>Waits until the site responds with a new certificate that leads to the CA's root.</summary>
    private async Task<string> ServedSerialAsync(string previous)
    {
        var serial = "";
        await Eventually.HoldsAsync("a new certificate is served", async () =>
        {
            var output = await RunAsync(Curl("https", _httpsPort, "%{certs}") + " 2>&1 || true");
            serial = Regex.Match(output, "Serial Number:(.*)").Groups[1].Value;
            return output.StartsWith("shop", StringComparison.Ordinal) && serial.Length > 0 && serial != previous ? null : output;
        });
        return serial;
    }

    /// <summary>Its DNS server resolves every name to the gateway. It validates anew for each order.</summary>
    private async Task StartCaAsync()
    {
        using var certs = new CertFactory();
        using var leaf = certs.Leaf(new LeafShape { Subject = "CN=localhost", DnsNames = ["localhost"] });
        using var key = leaf.GetECDsaPrivateKey()!;
        await File.WriteAllTextAsync(InFolder("pebble.pem"), $"{leaf.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n");
        await File.WriteAllTextAsync(InFolder("pebble-ca.pem"), certs.Root.ExportCertificatePem());
        var pebble = new
        {
            listenAddress = $"127.0.0.1:{_caPort}",
            managementListenAddress = $"127.0.0.1:{_caManagementPort}",
            certificate = "pebble.pem",
            privateKey = "pebble.pem",
            httpPort = _httpPort,
        };
        await File.WriteAllTextAsync(InFolder("pebble.json"), JsonSerializer.Serialize(new { pebble }));

        var dns = $"127.0.0.1:{FreePorts.Next()}";
        string[] onlyDns =
            [$"-dns01={dns}", $"-management=127.0.0.1:{FreePorts.Next()}", "-defaultIPv6=", "-http01=", "-https01=", "-tlsalpn01="];
        var steady = new Dictionary<string, string>
        {
            ["PEBBLE_VA_NOSLEEP"] = "1",
            ["PEBBLE_WFE_NONCEREJECT"] = "0",
            ["PEBBLE_AUTHZREUSE"] = "0",
        };
        string[] arguments = ["-config=pebble.json", $"-dnsserver={dns}"];
        _mesh.Keep(ProgramProcess.Start("dns", Programs.Find("pebble-challtestsrv")!, onlyDns));
        _mesh.Keep(ProgramProcess.Start("pebble", Programs.Find("pebble")!, arguments, steady, _mesh.Folder));
        await RunAsync(
            "curl -sSf --noproxy '*' --retry 60 --retry-delay 1 --retry-all-errors --cacert pebble-ca.pem -o root.pem "
            + $"https://localhost:{_caManagementPort}/roots/0");
    }

    private async Task<string> RunAsync(string command)
    {
        var roots = InFolder("pebble-ca.pem");
        var variables = new Dictionary<string, string>
        {
            ["LEGO_CA_CERTIFICATES"] = roots,
            ["REQUESTS_CA_BUNDLE"] = roots,
            ["no_proxy"] = "*",
        };
        await using var shell = ProgramProcess.Start("sh", "/bin/sh", ["-c", command], variables, _mesh.Folder);
        Assert.True(await shell.WaitForExitAsync() == 0, shell.Output);
        return shell.StandardOutput;
    }
}
