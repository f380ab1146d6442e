using Konsul.Mesh.Telemetry.Logging;

namespace Konsul.Mesh.Hosting.Options;

/// <summary>Options that the server and the proxy share.</summary>
public static class CommonOptions
{
    public const string Config = "config";
    public const string LogLevel = "log-level";
    public const string LogFormat = "log-format";
    public const string InstanceId = "instance-id";
    public const string PortsFile = "ports-file";

    public static OptionSchema AddCommon(this OptionSchema schema) => schema.Add(
        OptionSpec.Text(Config, "Read options from this YAML file") with { Placeholder = "FILE" },
        OptionSpec.Text(LogLevel, "Minimum log level: " + string.Join(", ", LogLevels.Names), "info") with
        {
            Placeholder = "LEVEL",
            Check = text => LogLevels.TryParse(text, out _) ? null : $"must be one of {string.Join(", ", LogLevels.Names)}, not \"{text}\"",
        },
        OptionSpec.Choice(LogFormat, "Log format", "text", "text", "json"),
        OptionSpec.Text(InstanceId, "Names this process in JSON logs and spans; default: the proxy's ID or the node name") with
        {
            Placeholder = "ID",
        },
        OptionSpec.Text(PortsFile, "Write the bound ports to this file as JSON") with { Placeholder = "FILE" })
        .RequireValue(Config);
}
