namespace Konsul.Mesh.Server.Configuration;

/// <summary>How to reach the PKI engine of a Vault. An empty string means unset. Property names are part of the stored format.</summary>
internal sealed record VaultSettings
{
    public static readonly TimeSpan DefaultIntermediateTtl = TimeSpan.FromHours(8760);
    private static readonly TimeSpan MinIntermediateTtl = TimeSpan.FromSeconds(10);

    public string Address { get; set; } = "";

    /// <summary>The mount whose CA signs the mesh's intermediate.</summary>
    public string PkiPath { get; set; } = "";

    public string Namespace { get; set; } = "";

    /// <summary>Replaces <see cref="Namespace"/> for the PKI engine, but not for logins.</summary>
    public string PkiNamespace { get; set; } = "";

    public TimeSpan IntermediateTtl { get; set; } = DefaultIntermediateTtl;

    public string Token { get; set; } = "";

    public string TokenFile { get; set; } = "";

    public VaultAuthMethod? AuthMethod { get; set; }

    /// <summary>A PEM file or a directory of them. Empty trusts the system's roots.</summary>
    public string CaPath { get; set; } = "";

    public string CertFile { get; set; } = "";

    public string KeyFile { get; set; } = "";

    public string TlsServerName { get; set; } = "";

    public bool TlsSkipVerify { get; set; }

    /// <summary>Whether a request carries a credential from a file on the server.</summary>
    public bool ReadsCredentialFiles() =>
        TokenFile.Length > 0 || CertFile.Length > 0 || KeyFile.Length > 0 || AuthMethod?.CredentialFiles().Count > 0;

    /// <summary>Null if the settings are consistent. The words fit the options and the API alike.</summary>
    public string? Validate()
    {
        if (!Uri.TryCreate(Address, UriKind.Absolute, out var url) || url.Scheme is not ("http" or "https"))
            return "the address must be a URL such as https://vault.example.com:8200";
        if (url.UserInfo.Length > 0 || url.Query.Length > 0 || url.Fragment.Length > 0)
            return "the address must have no user name, query or fragment";
        if (!VaultAuthMethod.IsMountPath(PkiPath))
            return "the path of the root's PKI engine must be a mount such as pki";
        if (new[] { Token, Namespace, PkiNamespace }.Any(header => !IsHeaderValue(header)))
            return "the token and the namespaces must be printable ASCII without spaces";
        if (new[] { Token.Length > 0, TokenFile.Length > 0, AuthMethod is not null }.Count(isSet => isSet) != 1)
            return "set either a token or an auth method";
        if (TlsServerName.Length > 0 && Uri.CheckHostName(TlsServerName) is not (UriHostNameType.Dns or UriHostNameType.IPv4))
            return "the TLS server name must be a host name";
        if (CertFile.Length > 0 != KeyFile.Length > 0)
            return "the client certificate and its key must be set together";
        if (AuthMethod?.Type == "cert" && CertFile.Length == 0)
            return "the auth method cert requires a client certificate";
        if (IntermediateTtl < MinIntermediateTtl)
            return $"the intermediate's TTL must be at least {MinIntermediateTtl.TotalSeconds}s";
        return AuthMethod?.Validate();
    }

    public static bool IsHeaderValue(string text) => text.All(c => c is > ' ' and <= '~');

    /// <summary>Omits the credentials.</summary>
    public override string ToString() => $"Vault at {Address}, PKI path {PkiPath.Trim('/')}";
}
