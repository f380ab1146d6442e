using System.Collections.Immutable;
using System.Globalization;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.Configuration;

namespace Konsul.Mesh.Proxy.Sidecar.Options;

/// <summary>
/// The tracing options and their standard OpenTelemetry variables. A proxy often shares those with an app, so they are checked only while
/// tracing is on. An invalid one counts as unset, with a warning (OpenTelemetry's Environment Variable Specification).
/// </summary>
internal static class TracingOptionsReader
{
    private const string Endpoint = "trace-endpoint";
    private const string Ratio = "trace-sample-ratio";
    private const string IngressLimit = "trace-ingress-limit";
    private const string ParentBased = "parentbased_";
    private const string TracesPath = "/v1/traces";
    private const int GrpcPort = 4317;
    private static readonly string[] Samplers = ["traceidratio", "always_on", "always_off"];
    private static readonly string[] UnsupportedPrefixes = ["OTEL_PROPAGATORS", "OTEL_BSP_", "OTEL_CONFIG_FILE", .. Otlp("CLIENT_")];

    public static OptionSpec[] Options { get; } =
    [
        Text(Endpoint, "URL", "OTLP collector to send spans to, such as http://localhost:4318; enables tracing", Otlp("ENDPOINT")),
        Text("trace-exporter", "NAME", "otlp, or none to disable tracing despite an endpoint", ["OTEL_TRACES_EXPORTER"], "otlp"),
        Text("trace-protocol", "PROTOCOL", "grpc or http/protobuf; default: grpc for port 4317, else http/protobuf", Otlp("PROTOCOL")),
        OptionSpec.Secret("trace-headers", "Headers for the collector, with percent-encoded values") with
        {
            Placeholder = "NAME=VALUE,…",
            EnvironmentAliases = Otlp("HEADERS"),
        },
        Text("trace-ca-cert", "FILE", "CA certificates that verify the collector; default: the system's", Otlp("CERTIFICATE")),
        Text(
            "trace-sampler", "NAME", "traceidratio, always_on or always_off; with the prefix parentbased_, the caller's decision wins",
            ["OTEL_TRACES_SAMPLER"], "parentbased_traceidratio"),
        Text(Ratio, "RATIO", "Share of new traces to sample, from 0 to 1", ["OTEL_TRACES_SAMPLER_ARG"], "0.01"),
        OptionSpec.Integer(IngressLimit, "Ingress: traces per second that clients' headers may cause to be sampled", 100, 0, 1_000_000),
        Text("trace-service-name", "NAME", "service.name of the spans; default: the proxy's service", ["OTEL_SERVICE_NAME"]),
        Text("trace-resource-attributes", "NAME=VALUE,…", "Resource attributes of the spans", ["OTEL_RESOURCE_ATTRIBUTES"]),
    ];

    /// <returns>Null while tracing is off.</returns>
    /// <exception cref="StartupException">Usage (64), or a bad --trace-ca-cert file (65).</exception>
    public static TracingOptions? Read(OptionValues values)
    {
        if (values.TextOrNull(Endpoint) is null
            && Options.FirstOrDefault(o => o.Name is not (Endpoint or "trace-exporter") && IsOwn(values, o.Name)) is { } stray)
        {
            throw Invalid(values, stray.Name, $"requires --{Endpoint}");
        }

        while (true)
        {
            try
            {
                return ReadStrictly(values);
            }
            catch (VariableException e) when (e.Option == "trace-ca-cert")
            {
                // The system's CAs would trust other collectors with the credentials in the headers.
                values.Warn($"Tracing is off: environment variable {values.VariableOf(e.Option)} {e.Message}");
                return null;
            }
            catch (VariableException e)
            {
                values.Warn($"Ignoring environment variable {values.VariableOf(e.Option)}: it {e.Message}");
                values = values.Without(e.Option);
            }
        }
    }

    private static TracingOptions? ReadStrictly(OptionValues values)
    {
        var exporters = values.List("trace-exporter");
        if (values.TextOrNull(Endpoint) is null)
        {
            return null;
        }

        if (!exporters.Contains("otlp", StringComparer.OrdinalIgnoreCase))
        {
            return exporters.Contains("none", StringComparer.OrdinalIgnoreCase)
                ? null
                : throw NotOneOf(values, "trace-exporter", "otlp or none");
        }

        var (url, usesGrpc) = ReadEndpoint(values);
        var (isParentBased, ratio) = ReadSampler(values);
        var attributes = ReadPairs(values, "trace-resource-attributes", static (_, _) => true);
        var service = values.TextOrNull("trace-service-name");
        var options = new TracingOptions(url)
        {
            UsesGrpc = usesGrpc,
            Headers = ReadPairs(values, "trace-headers", static (name, value) =>
                HttpSyntax.IsToken(name) && !value.AsSpan().ContainsAnyExceptInRange(' ', '~')),
            CaCertificates = ReadRoots(values, url),
            IsParentBased = isParentBased,
            Ratio = ratio,
            IngressLimit = IsOwn(values, IngressLimit) && (values.Verb != "gateway" || values.Text("kind") != "ingress")
                ? throw Invalid(values, IngressLimit, "requires an ingress gateway")
                : values.Integer(IngressLimit),
            ResourceAttributes = service is null ? attributes : attributes.SetItem("service.name", service),
        };
        foreach (var name in values.Variables.Where(v => UnsupportedPrefixes.Any(p => v.StartsWith(p, StringComparison.Ordinal))))
        {
            values.Warn($"Ignoring environment variable {name}: it is not supported");
        }

        return options;
    }

    private static (Uri Url, bool UsesGrpc) ReadEndpoint(OptionValues values)
    {
        if (!Uri.TryCreate(values.Text(Endpoint), UriKind.Absolute, out var url) || url.Scheme is not ("http" or "https"))
        {
            throw NotOneOf(values, Endpoint, "an http:// or https:// URL");
        }

        if (url.UserInfo.Length + url.Query.Length > 0)
        {
            throw Invalid(values, Endpoint, "must not have a user name or a query; pass credentials with --trace-headers");
        }

        var usesGrpc = values.TextOrNull("trace-protocol")?.ToLowerInvariant() switch
        {
            null => url.Port == GrpcPort,
            "grpc" => true,
            "http/protobuf" => false,
            _ => throw NotOneOf(values, "trace-protocol", "grpc or http/protobuf"),
        };

        // The specification makes the variable for traces alone a complete URL, and the general one a base URL.
        var text = url.GetLeftPart(UriPartial.Path).TrimEnd('/');
        var isComplete = usesGrpc || values.VariableOf(Endpoint) == Otlp("ENDPOINT")[0];
        return (isComplete ? url : new Uri(text.EndsWith(TracesPath, StringComparison.Ordinal) ? text : text + TracesPath), usesGrpc);
    }

    private static (bool IsParentBased, double Ratio) ReadSampler(OptionValues values)
    {
        var sampler = values.Text("trace-sampler").ToLowerInvariant();
        var isParentBased = sampler.StartsWith(ParentBased, StringComparison.Ordinal);
        var root = isParentBased ? sampler[ParentBased.Length..] : sampler;
        if (!Samplers.Contains(root))
        {
            throw NotOneOf(values, "trace-sampler", $"one of {string.Join(", ", Samplers.SelectMany(s => new[] { ParentBased + s, s }))}");
        }

        if (root != "traceidratio")
        {
            return IsOwn(values, Ratio)
                ? throw Invalid(values, Ratio, $"has no effect with the sampler {sampler}")
                : (isParentBased, root == "always_on" ? 1 : 0);
        }

        return double.TryParse(values.Text(Ratio), NumberStyles.Float, CultureInfo.InvariantCulture, out var ratio)
            && ratio is >= 0 and <= 1
            ? (isParentBased, ratio)
            : throw NotOneOf(values, Ratio, "a number from 0 to 1");
    }

    /// <summary>Errors name the position only, because the text may hold a credential.</summary>
    private static ImmutableDictionary<string, string> ReadPairs(OptionValues values, string option, Func<string, string, bool> isValid)
    {
        var pairs = ImmutableDictionary.CreateBuilder<string, string>();
        foreach (var (index, entry) in values.List(option).Index())
        {
            if (entry.Split('=', 2, StringSplitOptions.TrimEntries) is not [{ Length: > 0 } name, var value]
                || !isValid(name, Uri.UnescapeDataString(value)))
            {
                throw Invalid(values, option, $"must be NAME=VALUE pairs separated by commas; entry {index + 1} is invalid");
            }

            pairs[name] = Uri.UnescapeDataString(value);
        }

        return pairs.ToImmutable();
    }

    private static X509Certificate2Collection? ReadRoots(OptionValues values, Uri url)
    {
        if (values.TextOrNull("trace-ca-cert") is not { } path || url.Scheme != "https")
        {
            return IsOwn(values, "trace-ca-cert") ? throw Invalid(values, "trace-ca-cert", "requires an https:// endpoint") : null;
        }

        try
        {
            X509Certificate2Collection roots = [];
            roots.ImportPemFile(path);
            return roots.Count > 0 ? roots : throw new CryptographicException("no PEM certificate found");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
        {
            throw IsStandard(values, "trace-ca-cert")
                ? new VariableException("trace-ca-cert", $"names an unusable file: {e.Message.TrimEnd('.')}")
                : new StartupException(ExitCode.BadFile, $"--trace-ca-cert {path}: {e.Message.TrimEnd('.')}", e);
        }
    }

    /// <summary>Whether it was set for this proxy, and not by a variable that other programs read too.</summary>
    private static bool IsOwn(OptionValues values, string option) => values.IsSet(option) && values.VariableOf(option) is null;

    private static bool IsStandard(OptionValues values, string option) =>
        values.VariableOf(option)?.StartsWith("OTEL_", StringComparison.Ordinal) == true;

    private static Exception NotOneOf(OptionValues values, string option, string expected) =>
        Invalid(values, option, $"must be {expected}, not \"{values.Text(option)}\"");

    private static Exception Invalid(OptionValues values, string option, string reason) => IsStandard(values, option)
        ? new VariableException(option, reason)
        : SidecarOptions.Usage(
            $"{(values.VariableOf(option) is { } name ? $"environment variable {name}" : $"option --{option}")} {reason}");

    private static OptionSpec Text(string name, string placeholder, string help, string[] variables, string? defaultText = null) =>
        OptionSpec.Text(name, help, defaultText) with { Placeholder = placeholder, EnvironmentAliases = variables };

    private static string[] Otlp(string setting) => [$"OTEL_EXPORTER_OTLP_TRACES_{setting}", $"OTEL_EXPORTER_OTLP_{setting}"];

    private sealed class VariableException(string option, string reason) : Exception(reason)
    {
        public string Option => option;
    }
}
