using Konsul.Mesh.Telemetry.Metrics;
using Prometheus;

namespace Konsul.Mesh.Telemetry.Families;

/// <summary><c>konsul_proxy_tokens_total</c> and <c>konsul_proxy_token_keys_fetches_total</c>.</summary>
public sealed class TokenMetrics
{
    private readonly CounterFamily _read;
    private readonly CounterFamily _fetches;

    internal TokenMetrics(MetricRegistry registry)
    {
        _read = registry.Counter(
            "konsul.proxy.tokens", "{token}", "JWT validations required by intentions, by result: good, refused, missing.",
            "provider", "result");
        _fetches = registry.Counter(
            "konsul.proxy.token.keys.fetches", "{fetch}", "JWKS fetches by result: good, failed.", "provider", "result");
    }

    public Counter.Child Read(string provider, string result) => _read.With(provider, result);

    public Counter.Child Fetches(string provider, bool isGood) => _fetches.With(provider, isGood ? "good" : "failed");
}
