using System.Collections.Immutable;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>A port and host name to which routes attach.</summary>
public sealed record GatewayListener
{
    /// <summary>Names the listener, and must be unique in the entry.</summary>
    /// <field default="required"/>
    public string Name { get; init => field = value ?? ""; } = "";

    /// <summary>Sets the port. The listeners of one port must all use TLS, or all use plaintext.</summary>
    /// <field default="required"/>
    public int Port { get; init; }

    /// <summary>Gives an exact name, or a wildcard such as <c>*.example.com</c>, in lower case.</summary>
    /// <field default="any host"/>
    public string Hostname { get; init => field = value ?? ""; } = "";

    /// <summary>Lists PEM files on the gateway, each with a certificate chain and its key.</summary>
    /// <field default="plaintext"/>
    public ImmutableArray<string> CertFiles { get; init => field = value.IsDefault ? [] : value; } = [];
}
