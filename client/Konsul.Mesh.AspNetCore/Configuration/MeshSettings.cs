using System.Security.Cryptography;
using System.Text;
using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Proxy.Sidecar.Options;

namespace Konsul.Mesh.AspNetCore.Configuration;

/// <summary>The validated settings. They go through the sidecar's own schema, so each means the same in both.</summary>
/// <param name="Values">As the sidecar would have parsed them.</param>
/// <param name="CheckInterval">Between two runs of the app's health checks.</param>
/// <param name="CheckTimeout">For one run.</param>
internal sealed record MeshSettings(OptionValues Values, SidecarOptions Sidecar, TimeSpan CheckInterval, TimeSpan CheckTimeout)
{
    /// <summary>The port of <c>http://NAME</c>. The app sees it as the local port of its calls.</summary>
    private const string NominalPort = "80";

    private const string HealthCheckTagsOption = "health-check-tags";

    private static readonly string[] OfAdminPort = [AdminAccess.ReadOption, AdminAccess.WriteOption, "allowed-hosts"];

    /// <summary>The settings that a sidecar lacks.</summary>
    private static readonly OptionSpec[] OfLibrary =
    [
        OptionSpec.Flag("enabled", "Whether the app joins the mesh", isOn: true),
        OptionSpec.List(HealthCheckTagsOption, "Tags of the health checks that decide whether the app gets calls"),
    ];

    private static OptionSpelling Spelling => SettingNames.Spelling;

    /// <summary>Empty for all checks.</summary>
    public IReadOnlyList<string> HealthCheckTags => Values.List(HealthCheckTagsOption);

    /// <param name="settings">By configuration key.</param>
    /// <param name="applicationName">The default name of the service.</param>
    /// <param name="processSuffix">Tells this instance from others on its node, when nothing that outlasts the process does.</param>
    /// <exception cref="StartupException">A setting is invalid.</exception>
    public static MeshSettings Read(IDictionary<string, string?> settings, string applicationName, string processSuffix)
    {
        var schema = ProxySchema.Create().Add(OfLibrary);
        var options = ToOptions(settings, schema);
        if (options.GetValueOrDefault("protocol")?.Equals("tcp", StringComparison.OrdinalIgnoreCase) == true)
        {
            throw Usage($"{Spelling["protocol"]} cannot be tcp, because the library serves only HTTP and gRPC");
        }

        if (!options.ContainsKey("admin-addr") && OfAdminPort.FirstOrDefault(options.ContainsKey) is { } stray)
        {
            throw Usage($"{Spelling[stray]} requires {Spelling["admin-addr"]}");
        }

        // The sidecar accepts these two only with its own HTTP check.
        var checks = schema.Read(SettingNames.Verb, options, Spelling);
        options.Remove("check-interval");
        options.Remove("check-timeout");

        RemoveServiceOfPod(options);
        if (!options.ContainsKey("sidecar-for"))
        {
            options.TryAdd("service", ServiceNameOf(applicationName));
            options.TryAdd("service-id", $"{QualifiedName.NameOf(options["service"])}-{StableSuffix(checks) ?? processSuffix}");
            options["service-port"] = NominalPort;
        }

        options.TryAdd("event-loops", "0");
        var values = schema.Read(SettingNames.Verb, options, Spelling);
        var sidecar = SidecarOptions.From(values);
        return new MeshSettings(values, sidecar, CheckTime(checks, "check-interval"), CheckTime(checks, "check-timeout"));
    }

    /// <returns>The values by option name.</returns>
    private static Dictionary<string, string> ToOptions(IDictionary<string, string?> settings, OptionSchema schema)
    {
        var byKey = schema.OptionsOf(SettingNames.Verb)
            .ToDictionary(option => SettingNames.KeyOf(option.Name), StringComparer.OrdinalIgnoreCase);
        var options = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var (key, value) in settings)
        {
            if (SettingNames.IsObsolete(key))
            {
                continue;
            }

            if (!byKey.TryGetValue(key, out var option))
            {
                throw Usage($"Konsul:Mesh:{key} is not a setting{Suggestion.For(key, byKey.Keys)}");
            }

            // Templates leave empty values behind. The schema refuses them where the default would be less safe.
            if (value is null || (value.Length == 0 && !schema.RequiresValue(option)))
            {
                continue;
            }

            if (SettingNames.WhyNotApplicable(option.Name) is { } reason)
            {
                throw Usage($"{Spelling[option.Name]} does not apply to the library, because {reason}");
            }

            options[option.Name] = option.Kind == OptionKind.Duration && SettingValues.ToDuration(value) is { } duration
                ? DurationText.Format(duration)
                : value;
        }

        return options;
    }

    /// <summary>An app that names its service must also run in a pod, where the injector has set the same name in its own way.</summary>
    private static void RemoveServiceOfPod(Dictionary<string, string> options)
    {
        if (!options.ContainsKey("pod") || !options.TryGetValue("sidecar-for", out var ofPod) || !options.Remove("service", out var own))
        {
            return;
        }

        if (QualifiedName.Resolve(QualifiedName.NamespaceOf(ofPod), own) != QualifiedName.Resolve("", ofPod))
        {
            throw Usage($"{Spelling["service"]} is \"{own}\", but the service of this pod is \"{ofPod}\"");
        }
    }

    /// <summary><c>Shop.Api</c> becomes <c>shop-api</c>, which works as a host name.</summary>
    private static string ServiceNameOf(string applicationName) =>
        string.Concat(applicationName.Select(c => char.IsAsciiLetterOrDigit(c) ? char.ToLowerInvariant(c) : '-')).Trim('-');

    /// <summary>A cache opens only under the ID that wrote it, and an instance that restarts should replace its old registration.</summary>
    private static string? StableSuffix(OptionValues values)
    {
        var inbound = values.HostPortOrNull("inbound-addr");
        var owned = values.TextOrNull("cache-dir") is { } directory ? Path.GetFullPath(directory) : null;
        owned ??= inbound is { Port: > 0 } ? inbound.ToString() : null;
        return owned is null ? null : Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(owned)).AsSpan(0, 4));
    }

    private static TimeSpan CheckTime(OptionValues values, string name) => values.Duration(name) is { TotalSeconds: >= 1 and <= 3600 } time
        ? time
        : throw values.Invalid(name, "must be between 1s and 1h");

    private static StartupException Usage(string sentence) => new(ExitCode.Usage, sentence);
}
