using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.AspNetCore.Configuration;

/// <summary>Converts the names of the sidecar's options to configuration keys, and knows those that a library cannot have.</summary>
internal static class SettingNames
{
    public const string Verb = "sidecar";

    public static OptionSpelling Spelling { get; } = new(option => $"Konsul:Mesh:{KeyOf(option)}");

    /// <summary><c>token-file</c> becomes <c>TokenFile</c>.</summary>
    public static string KeyOf(string option) =>
        string.Concat(option.Split('-').Select(word => char.ToUpperInvariant(word[0]) + word[1..]));

    /// <summary>Whether the key is a released setting that no longer has an effect. Such a key draws a warning, not an error.</summary>
    public static bool IsObsolete(string key) => key.Equals("UnframedGrpc", StringComparison.OrdinalIgnoreCase);

    /// <returns>Null if the option applies to the library.</returns>
    public static string? WhyNotApplicable(string option) => option switch
    {
        "config" or "redis-from-env" => "the app's own configuration sources take its place",
        "log-level" or "log-format" => "the mesh logs through the app's ILogger, under the category Konsul",
        "service-port" or "app-probe-host" or "app-source-addr" => "calls reach the app in memory",
        "app-user" or "prepare-host" => "the app's calls enter the mesh in memory",
        "check-http" => "the app's own health checks are used",
        "agent-addr" or "lend-token" => "the library has no agent API",
        "hot-restart" or "ports-file" or "max-memory-mib" or "pin-event-loops" => "it concerns the whole process, which is the app's",
        "spiffe-socket" or "file-mode" => "the library has no Workload API",
        "max-early-resets" or "max-useless-frames" => "it is for ingress gateways",
        _ when option.StartsWith("secrets-", StringComparison.Ordinal) => "the library writes no secret files",
        _ when option.StartsWith("trace-", StringComparison.Ordinal) => "the app's own tracing covers its calls",
        _ => null,
    };
}
