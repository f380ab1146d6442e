using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Api.Features.Registration;

/// <summary>The fields that a check may have both at its top and inside its <c>Definition</c>.</summary>
public class CheckFields : IHasFieldRules
{
    /// <summary><c>CheckID</c>, or else <c>ID</c>.</summary>
    [JsonIgnore]
    public string Id { get; private init; } = "";

    [JsonIgnore]
    public CheckDefinition Definition { get; protected init; } = new();

    /// <summary>The first unsupported check type in the request.</summary>
    [JsonIgnore]
    public string Unsupported { get; private set; } = "";

    [JsonPropertyName("CheckID")]
    public string CheckId { init => Id = value; }

    [JsonPropertyName("ID")]
    public string FallbackId { init => Id = Id.Length == 0 ? value : Id; }

    public string Name { get; init; } = "";

    public string Node { get; init; } = "";

    [JsonPropertyName("ServiceID")]
    public string ServiceId { get; init; } = "";

    /// <summary>Unused, because the name is that of the service with <see cref="ServiceId"/>.</summary>
    public string ServiceName { get; init; } = "";

    public string Notes { get; init; } = "";

    public string Output { get; init; } = "";

    /// <summary>Null: critical until a check says otherwise.</summary>
    [JsonConverter(typeof(StatusWord))]
    public CheckStatus? Status { get; init; }

    [JsonPropertyName("HTTP")]
    public string Http { init => Definition = Definition with { Http = value }; }

    public string Method { init => Definition = Definition with { Method = value }; }

    public string Body { init => Definition = Definition with { Body = value }; }

    public ImmutableSortedDictionary<string, ImmutableArray<string>> Header
    {
        get => Definition.Header;
        init => Definition = Definition with { Header = value };
    }

    public bool DisableRedirects { init => Definition = Definition with { DisableRedirects = value }; }

    [JsonPropertyName("TCP")]
    public string Tcp { init => Definition = Definition with { Tcp = value }; }

    [JsonPropertyName("TCPUseTLS")]
    public bool TcpUseTls { init => Definition = Definition with { TcpUseTls = value }; }

    [JsonPropertyName("UDP")]
    public string Udp { init => Definition = Definition with { Udp = Given(value) }; }

    [JsonPropertyName("GRPC")]
    public string Grpc { init => Definition = Definition with { Grpc = Given(value) }; }

    [JsonPropertyName("GRPCUseTLS")]
    public bool GrpcUseTls { init => Definition = Definition with { GrpcUseTls = value }; }

    [JsonPropertyName("H2PING")]
    public string H2Ping { init => Definition = Definition with { H2Ping = Given(value) }; }

    [JsonPropertyName("H2PingUseTLS")]
    public bool H2PingUseTls { init => Definition = Definition with { H2PingPlain = !value }; }

    [JsonPropertyName("TLSServerName")]
    public string TlsServerName { init => Definition = Definition with { TlsServerName = value }; }

    [JsonPropertyName("TLSSkipVerify")]
    public bool TlsSkipVerify { init => Definition = Definition with { TlsSkipVerify = value }; }

    public ImmutableArray<string> ScriptArgs
    {
        get => Definition.ScriptArgs ?? [];
        init => Definition = Definition with { ScriptArgs = value.IsEmpty ? null : value };
    }

    [JsonPropertyName("TTL")]
    public TimeSpan Ttl { init => Definition = Definition with { Ttl = value }; }

    public string AliasNode { init => Definition = Definition with { AliasNode = value }; }

    public string AliasService { init => Definition = Definition with { AliasService = value }; }

    public TimeSpan Interval { init => Definition = Definition with { Interval = value }; }

    public TimeSpan Timeout { init => Definition = Definition with { Timeout = value }; }

    public TimeSpan DeregisterCriticalServiceAfter { init => Definition = Definition with { DeregisterCriticalServiceAfter = value }; }

    [JsonConverter(typeof(CountConverter))]
    public int SuccessBeforePassing { init => Definition = Definition with { SuccessBeforePassing = value }; }

    [JsonConverter(typeof(CountConverter))]
    public int FailuresBeforeWarning { init => Definition = Definition with { FailuresBeforeWarning = value }; }

    [JsonConverter(typeof(CountConverter))]
    public int FailuresBeforeCritical { init => Definition = Definition with { FailuresBeforeCritical = value }; }

    [JsonConverter(typeof(CountConverter))]
    public int OutputMaxSize { init => Definition = Definition with { OutputMaxSize = value }; }

    public string Script { init => Refuse(value, "Script (shell command string)"); }

    [JsonPropertyName("DockerContainerID")]
    public string DockerContainerId { init => Refuse(value, "Docker"); }

    [JsonPropertyName("OSService")]
    public string OsService { init => Refuse(value, "OSService"); }

    protected static FieldRules CommonRules => new()
    {
        SnakeCase =
        [
            "check_id", "service_id", "service_name", "disable_redirects", "tcp_use_tls", "grpc_use_tls", "h2ping_use_tls",
            "tls_server_name", "tls_skip_verify", "script_args", "alias_node", "alias_service", "deregister_critical_service_after",
            "success_before_passing", "failures_before_warning", "failures_before_critical", "output_max_size", "docker_container_id",
            "os_service",
        ],
        Ignored = ["Shell", "Token", "ProxyHTTP", "ProxyGRPC"],
        Unsupported = [new("SessionName", "use a TTL check")],
        Synonyms = [("Args", nameof(ScriptArgs))],
    };

    FieldRules IHasFieldRules.FieldRules => CommonRules;

    /// <summary>Null for an unknown status.</summary>
    public static CheckStatus? ParseStatus(string word) => word switch
    {
        "passing" => CheckStatus.Passing,
        "warning" => CheckStatus.Warning,
        "critical" => CheckStatus.Critical,
        _ => null,
    };

    private static string? Given(string text) => text.Length > 0 ? text : null;

    private static CheckStatus? StatusOf(string word, FieldPath path) => word.Length == 0
        ? null
        : ParseStatus(word) ?? throw new DecodeException(
            $"field \"{path}\" must be passing, warning or critical, got \"{JsonValues.Shown(word)}\"");

    private void Refuse(string setting, string kind)
    {
        if (setting.Length > 0 && Unsupported.Length == 0)
        {
            Unsupported = kind;
        }
    }

    public sealed class StatusWord() : TextConverter<CheckStatus?>(StatusOf);
}
