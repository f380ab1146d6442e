using System.Collections.Concurrent;

namespace Konsul.Mesh.Api.Http;

/// <summary>The agent's own tokens, by name. Kept in memory only, so they must be set again after a restart.</summary>
public sealed class AgentTokens
{
    private const string DefaultName = "default";
    private const string DnsName = "dns";
    private readonly ConcurrentDictionary<string, string> _tokens = new(StringComparer.Ordinal);

    /// <summary>Used for requests without a token; null if unset.</summary>
    public string? Default => _tokens.GetValueOrDefault(DefaultName) is { Length: > 0 } token ? token : null;

    /// <summary>The token for DNS lookups, falling back to the default; null if neither is set.</summary>
    public string? Dns => _tokens.GetValueOrDefault(DnsName) is { Length: > 0 } token ? token : Default;

    /// <summary>Raised with the current name of a token, and its new secret.</summary>
    public event Action<string, string>? Changed;

    /// <returns>False when there is no token of that name.</returns>
    public bool TrySet(string name, string token)
    {
        var known = name switch
        {
            DefaultName or "acl_token" => DefaultName,
            "agent" or "acl_agent_token" => "agent",
            "agent_recovery" or "agent_master" or "acl_agent_master_token" => "agent_recovery",
            "replication" or "acl_replication_token" => "replication",
            "config_file_service_registration" => "config_file_service_registration",
            DnsName => DnsName,
            _ => null,
        };
        if (known is null)
            return false;
        _tokens[known] = token;
        Changed?.Invoke(known, token);
        return true;
    }
}
