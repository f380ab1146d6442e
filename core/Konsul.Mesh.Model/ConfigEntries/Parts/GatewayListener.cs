using System.Collections.Immutable;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>A port and host name to which routes attach.</summary>
public sealed record GatewayListener
{
    public string Name { get; init => field = value ?? ""; } = "";

    public int Port { get; init; }

    /// <summary>An exact name or "*.domain"; empty for any.</summary>
    public string Hostname { get; init => field = value ?? ""; } = "";

    /// <summary>PEM files on the gateway, each with a chain and its key. Empty for plaintext.</summary>
    public ImmutableArray<string> CertFiles { get; init => field = value.IsDefault ? [] : value; } = [];
}
