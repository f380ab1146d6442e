using System.Globalization;
using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.Bench.Report;

namespace Konsul.Mesh.Bench.Sidecar;

/// <summary>
/// Floods the inbound proxy with mTLS handshakes from one client. Measures their rate, their cost, and the impact on established
/// connections.
/// </summary>
internal static partial class StormFigures
{
    private const int Rate = 1000;

    public static async Task<IReadOnlyList<FigureRow>> RunAsync(PairFigures pairs, CancellationToken cancel)
    {
        var samples = pairs.Ways.Skip(1).ToDictionary(w => w.Name, _ => new Samples([], [], [], []));
        var options = pairs.Run.Options;
        var duration = options.Duration;
        foreach (var (_, port, pair) in pairs.Ways.Skip(1))
        {
            var warmup = pair is KonsulPair ? options.KonsulWarmup : options.Warmup;
            await ShakeHandsAsync(pair!.InboundPort, await WriteCertificateAsync(pair, pairs.Run.Folder, cancel), warmup, cancel);
            await LatencyFigures.AskAsync(pairs, port, Rate, warmup, cancel);
        }

        await pairs.AlternateAsync(async (name, port, pair) =>
        {
            if (pair is null)
            {
                return;
            }

            var certificate = await WriteCertificateAsync(pair, pairs.Run.Folder, cancel);
            var calm = await LatencyFigures.AskAsync(pairs, port, Rate, duration, cancel);
            var cpu = ProcStat.CpuMicroseconds(pair.Inbound.Id);
            var storm = ShakeHandsAsync(pair.InboundPort, certificate, duration, cancel);
            var stormy = await LatencyFigures.AskAsync(pairs, port, Rate, duration, cancel);
            var handshakes = await storm;
            var (calmly, hands, costs, stormily) = samples[name];
            calmly.Add(calm.P99 * 1000);
            stormily.Add(stormy.P99 * 1000);
            hands.Add(handshakes / duration.TotalSeconds);

            // Less what the requests cost, which is not much beside it.
            costs.Add((ProcStat.CpuMicroseconds(pair.Inbound.Id) - cpu) / handshakes);
        });
        return
        [
            .. samples.SelectMany(s => new FigureRow[]
            {
                new($"TLS handshake rate of one client, {s.Key}", "1/s", Spread.Of(s.Value.Handshakes), null),
                new($"inbound proxy CPU per handshake, {s.Key}", "us", Spread.Of(s.Value.Costs), null),
                new($"p99 at 1,000 requests/s before the handshake storm, {s.Key}", "us", Spread.Of(s.Value.Calm), null),
                new($"p99 at 1,000 requests/s during the handshake storm, {s.Key}", "us", Spread.Of(s.Value.Stormy), null),
            }),
        ];
    }

    private static async Task<string> WriteCertificateAsync(ProxyPair pair, string folder, CancellationToken cancel)
    {
        var (certificate, _) = await pair.GoodClientAsync(cancel) ?? throw new BenchException("the server returned no private key");
        using (certificate)
        {
            using var key = certificate.GetECDsaPrivateKey() ?? throw new BenchException("the certificate has no EC key");
            var path = Path.Combine(folder, $"storm-{pair.Name}.pem");
            await File.WriteAllTextAsync(path, $"{certificate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n", cancel);
            return path;
        }
    }

    private static async Task<double> ShakeHandsAsync(int port, string certificate, TimeSpan duration, CancellationToken cancel)
    {
        var seconds = ((int)duration.TotalSeconds).ToString(CultureInfo.InvariantCulture);
        var result = await Tool.RunAsync(
            "openssl", ["s_time", "-connect", $"127.0.0.1:{port}", "-new", "-tls1_3", "-cert", certificate, "-time", seconds], duration * 3, cancel);
        var count = Connections().Match(result.Output);
        return count.Success && count.Groups[1].Value != "0"
            ? double.Parse(count.Groups[1].Value, CultureInfo.InvariantCulture)
            : throw new BenchException($"no handshakes with port {port}: {result.Output} {result.Error}");
    }

    [GeneratedRegex(@"(\d+) connections in \d+ real seconds")]
    private static partial Regex Connections();

    private sealed record Samples(List<double> Calm, List<double> Handshakes, List<double> Costs, List<double> Stormy);
}
