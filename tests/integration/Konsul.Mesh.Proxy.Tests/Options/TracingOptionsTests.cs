using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Sidecar.Options;

namespace Konsul.Mesh.Proxy.Tests.Options;

/// <summary>In the settings, words that start with a capital are environment variables.</summary>
public sealed class TracingOptionsTests
{
    private const string On = "--trace-endpoint=http://c:4318";

    [Theory]
    [InlineData(On, "http://c:4318/v1/traces", false)]
    [InlineData("--trace-endpoint=https://c/v1/traces/", "https://c/v1/traces", false)]
    [InlineData("OTEL_EXPORTER_OTLP_ENDPOINT=http://c/otlp/", "http://c/otlp/v1/traces", false)]
    [InlineData("OTEL_EXPORTER_OTLP_ENDPOINT=http://a OTEL_EXPORTER_OTLP_TRACES_ENDPOINT=http://c/spans", "http://c/spans", false)]
    [InlineData($"{On} OTEL_EXPORTER_OTLP_TRACES_ENDPOINT=http://a/spans", "http://c:4318/v1/traces", false)]
    [InlineData("--trace-endpoint=http://c:4317", "http://c:4317/", true)]
    [InlineData($"{On} OTEL_EXPORTER_OTLP_PROTOCOL=grpc", "http://c:4318/", true)]
    public void Endpoint_GetsItsPathAndProtocol(string settings, string url, bool usesGrpc) =>
        Assert.Equal((url, usesGrpc), (Read(settings)!.Endpoint.ToString(), Read(settings)!.UsesGrpc));

    [Theory]
    [InlineData("", true, 0.01)]
    [InlineData("OTEL_TRACES_SAMPLER=traceidratio OTEL_TRACES_SAMPLER_ARG=0.25", false, 0.25)]
    [InlineData("OTEL_TRACES_SAMPLER=ALWAYS_ON OTEL_TRACES_SAMPLER_ARG=unused", false, 1)]
    [InlineData("--trace-sampler=parentbased_always_off", true, 0)]
    public void Sampler_IsARatio(string settings, bool isParentBased, double ratio) =>
        Assert.Equal((isParentBased, ratio), (Read($"{On} {settings}")!.IsParentBased, Read($"{On} {settings}")!.Ratio));

    [Fact]
    public void Pairs_ArePercentDecoded_AndTheServiceNameWins()
    {
        var options = Read(
            $"{On} OTEL_EXPORTER_OTLP_HEADERS=authorization=Basic%20a%2Cb== "
            + "OTEL_RESOURCE_ATTRIBUTES=service.name=a,team=b OTEL_SERVICE_NAME=c")!;

        Assert.Equal("Basic a,b==", options.Headers["authorization"]);
        Assert.Equal(("c", "b"), (options.ResourceAttributes["service.name"], options.ResourceAttributes["team"]));
    }

    [Theory]
    [InlineData("")]
    [InlineData("OTEL_TRACES_SAMPLER=xray OTEL_EXPORTER_OTLP_PROTOCOL=http/json OTEL_TRACES_EXPORTER=zipkin")]
    [InlineData("OTEL_EXPORTER_OTLP_ENDPOINT=c OTEL_TRACES_EXPORTER=none")]
    public void Tracing_WithoutAnEndpointOrExporter_IsOff(string settings) => Assert.Null(Read(settings));

    [Theory]
    [InlineData("--trace-endpoint=c:4317", "option --trace-endpoint must be an http:// or https:// URL")]
    [InlineData("--trace-endpoint=http://a:secret@c", "pass credentials with --trace-headers")]
    [InlineData("--trace-sample-ratio=1", "option --trace-sample-ratio requires --trace-endpoint")]
    [InlineData($"{On} KONSUL_TRACE_SAMPLE_RATIO=5", "environment variable KONSUL_TRACE_SAMPLE_RATIO must be a number from 0 to 1")]
    [InlineData($"{On} --trace-sample-ratio=NaN", "must be a number from 0 to 1")]
    [InlineData($"{On} --trace-sampler=always_on --trace-sample-ratio=0.5", "has no effect with the sampler always_on")]
    [InlineData($"{On} --trace-sampler=xray", "must be one of parentbased_traceidratio, traceidratio")]
    [InlineData($"{On} --trace-protocol=http/json", "must be grpc or http/protobuf")]
    [InlineData($"{On} --trace-exporter=zipkin", "must be otlp or none")]
    [InlineData($"{On} --trace-headers=a=1,secret", "entry 2 is invalid")]
    [InlineData($"{On} --trace-headers=a=secret%0D%0Ab", "entry 1 is invalid")]
    [InlineData($"{On} --trace-ingress-limit=5", "requires an ingress gateway")]
    [InlineData($"{On} --trace-ca-cert=ca.pem", "requires an https:// endpoint")]
    [InlineData("--trace-endpoint=https://c --trace-ca-cert=/dev/null", "no PEM certificate found")]
    public void BadSetting_IsNamed_WithoutItsSecret(string settings, string expected)
    {
        var message = Assert.Throws<StartupException>(() => Read(settings)).Message;

        Assert.Contains(expected, message, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(On, "OTEL_TRACES_SAMPLER=parentbased_jaeger_remote")]
    [InlineData(On, "OTEL_TRACES_SAMPLER_ARG=5")]
    [InlineData(On, "OTEL_TRACES_EXPORTER=zipkin")]
    [InlineData(On, "OTEL_EXPORTER_OTLP_HEADERS=a=1,secret")]
    [InlineData(On, "OTEL_RESOURCE_ATTRIBUTES=a=1,b")]
    [InlineData(On, "OTEL_PROPAGATORS=xray")]
    [InlineData($"{On} OTEL_EXPORTER_OTLP_PROTOCOL=grpc", "OTEL_EXPORTER_OTLP_TRACES_PROTOCOL=http/json")]
    [InlineData("OTEL_EXPORTER_OTLP_ENDPOINT=http://c", "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT=ftp://a:secret@c")]
    [InlineData("", "OTEL_EXPORTER_OTLP_ENDPOINT=c:4317")]
    public void BadStandardVariable_Warns_AndCountsAsUnset(string others, string variable)
    {
        var values = Parse($"{others} {variable}");

        Assert.Equal(Read(others), TracingOptionsReader.Read(values));
        Assert.Contains(variable.Split('=')[0] + ":", Assert.Single(values.Warnings), StringComparison.Ordinal);
        Assert.DoesNotContain("secret", values.Warnings[0], StringComparison.Ordinal);
    }

    [Fact]
    public void BadCertificateVariable_TurnsTracingOff()
    {
        var values = Parse("--trace-endpoint=https://c OTEL_EXPORTER_OTLP_CERTIFICATE=/dev/null");

        Assert.Null(TracingOptionsReader.Read(values));
        Assert.Contains("OTEL_EXPORTER_OTLP_CERTIFICATE", Assert.Single(values.Warnings), StringComparison.Ordinal);
    }

    private static TracingOptions? Read(string settings) => SidecarOptions.From(Parse(settings)).Engine.Tracing;

    private static OptionValues Parse(string settings)
    {
        var words = settings.Split(' ', StringSplitOptions.RemoveEmptyEntries).ToLookup(w => char.IsUpper(w[0]));
        var environment = new ProcessEnvironment(
            ["sidecar", "--sidecar-for=web", .. words[false]], words[true].Select(w => w.Split('=', 2)).ToDictionary(w => w[0], w => w[1]),
            Stream.Null, Stream.Null);
        return ProxySchema.Create().Parse(environment).Values!;
    }
}
