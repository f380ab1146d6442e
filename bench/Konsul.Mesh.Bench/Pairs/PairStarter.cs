using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Pairs;

/// <summary>Makes a pair by its name, or says in one sentence why it cannot.</summary>
internal static class PairStarter
{
    public static string? WhyNot(string pair, Topology topology, BenchOptions options)
    {
        var program = pair.Split('-')[0];
        return program == "konsul" ? WhyNotKonsul(pair == KonsulPair.NameBefore ? options.Before : options.KonsulBin)
            : pair == "traefik" && topology != Topology.Ingress ? "configured only for ingress loads"
            : topology != Topology.Http && pair is not ("haproxy-tuned" or "haproxy3-tuned" or "haproxy-h2" or "traefik")
                ? "configured only for HTTP/1.1 sidecar loads"
            : program == "yarp" || options.HasProgram(program) ? null
            : $"{program} is not installed";
    }

    public static string? WhyNotKonsul(string bin) =>
        new[] { "konsul-server", "konsul-proxy" }.Select(p => Path.Combine(bin, p)).FirstOrDefault(p => !File.Exists(p)) is { } absent
            ? $"{absent} not found; run `make dist`"
            : null;

    public static async Task<ProxyPair> StartAsync(string pair, BenchOptions options, PairSetup setup, CancellationToken cancel) => pair switch
    {
        "konsul" => await KonsulPair.StartAsync(options.KonsulBin, setup.For(pair), null, cancel),
        "konsul-pipeline" =>
            await KonsulPair.StartAsync(options.KonsulBin, setup.For(pair), null, cancel, pair, arguments: ["--fastest-lane", "pipeline"]),
        "konsul-rules" => await KonsulPair.StartAsync(options.KonsulBin, setup.For(pair), null, cancel, pair, hasRules: true),
        KonsulPair.NameUnlimited =>
            await KonsulPair.StartAsync(options.KonsulBin, setup.For(pair) with { Limits = ProxyLimits.None }, null, cancel, pair),
        KonsulPair.NameOnSocket =>
            await KonsulPair.StartAsync(options.KonsulBin, setup.For(pair), null, cancel, pair, usesSocket: true),
        KonsulPair.NameBefore => await KonsulPair.StartAsync(options.Before, setup.For(pair), null, cancel, pair),
        "haproxy-h2" => HaProxyPair.Start(setup.For(pair), "h2"),
        "haproxy-tuned" => HaProxyPair.Start(setup.For(pair), "tuned"),
        "haproxy3-tuned" => HaProxyPair.Start(setup.For(pair) with { HaProxy = HaProxyBuild.Version3 }, "tuned"),
        "haproxy-h1" => HaProxyPair.Start(setup.For(pair), "h1"),
        "nginx-h1" => NginxPair.Start(setup.For(pair)),
        "caddy-h2" => CaddyPair.Start(setup.For(pair)),
        "traefik" => TraefikPair.Start(setup.For(pair)),
        "yarp-h2" => YarpPair.Start(setup.For(pair)),
        _ => throw new BenchException($"unknown pair {pair}", 64),
    };
}
