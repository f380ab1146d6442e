using System.Collections.Concurrent;

namespace Konsul.Mesh.Api.Http;

/// <summary>Tokens that this server was given for its own use, by name. Kept in memory only: they are given again after a start.</summary>
internal sealed class AgentTokens
{
    private const string DefaultName = "default";
    private const string DnsName = "dns";
    private readonly ConcurrentDictionary<string, string> _tokens = new(StringComparer.Ordinal);

    /// <summary>Stands for requests that bring none; null when there is none.</summary>
    public string? Default => _tokens.GetValueOrDefault(DefaultName) is { Length: > 0 } token ? token : null;

    /// <summary>What DNS reads with; null when there is none.</summary>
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
