using System.CommandLine;
using System.CommandLine.Parsing;

namespace Konsul.Mesh.Cli;

/// <summary>Options of every command. Precedence: flag, KONSUL_* variable, CONSUL_* variable, default.</summary>
internal static class GlobalOptions
{
    public static readonly Option<string?> Address = new("--address", "--http-addr", "--server")
    {
        Description = "Comma-separated server addresses (KONSUL_ADDRESS, CONSUL_HTTP_ADDR) [default: http://127.0.0.1:8500]",
        HelpName = "URL",
        Recursive = true,
    };

    public static readonly Option<string?> Token = new("--token")
    {
        Description = "ACL token (KONSUL_TOKEN, CONSUL_HTTP_TOKEN) [default: the one that login saved]",
        HelpName = "TOKEN",
        Recursive = true,
    };

    public static readonly Option<string?> TokenFile = new("--token-file")
    {
        Description = "File containing the ACL token (KONSUL_TOKEN_FILE, CONSUL_HTTP_TOKEN_FILE)",
        HelpName = "FILE",
        Recursive = true,
    };

    public static readonly Option<string?> Namespace = new("--namespace", "-n")
    {
        Description = "Namespace, or * to list all (KONSUL_NAMESPACE, CONSUL_NAMESPACE) [default: default]",
        HelpName = "NAME",
        Recursive = true,
    };

    public static readonly Option<string?> Datacenter = new("--datacenter", "--dc")
    {
        Description = "Datacenter to query; local means the server's own [default: local]",
        HelpName = "NAME",
        Recursive = true,
    };

    public static readonly Option<string?> CaCert = new("--ca-cert")
    {
        Description = "PEM CA certificates for verifying an HTTPS server (KONSUL_CACERT, CONSUL_CACERT) [default: system roots]",
        HelpName = "FILE",
        Recursive = true,
    };

    public static readonly Option<string?> CaPath = new("--ca-path")
    {
        Description = "Directory of PEM CA certificates, trusted like --ca-cert (KONSUL_CAPATH, CONSUL_CAPATH)",
        HelpName = "DIR",
        Recursive = true,
    };

    public static readonly Option<string?> TlsServerName = new("--tls-server-name")
    {
        Description = "Name to expect in the server's certificate (KONSUL_TLS_SERVER_NAME, CONSUL_TLS_SERVER_NAME)",
        HelpName = "NAME",
        Recursive = true,
    };

    public static readonly Option<string?> ClientCert = new("--client-cert")
    {
        Description = "PEM client certificate for mutual TLS (KONSUL_CLIENT_CERT, CONSUL_CLIENT_CERT)",
        HelpName = "FILE",
        Recursive = true,
    };

    public static readonly Option<string?> ClientKey = new("--client-key")
    {
        Description = "PEM private key for --client-cert (KONSUL_CLIENT_KEY, CONSUL_CLIENT_KEY)",
        HelpName = "FILE",
        Recursive = true,
    };

    public static readonly Option<bool> TlsSkipVerify = new("--tls-skip-verify")
    {
        Description = "Do not verify the server's certificate; insecure (CONSUL_HTTP_SSL_VERIFY=false)",
        Recursive = true,
    };

    public static readonly Option<string?> Timeout = new("--timeout")
    {
        Description = "Request timeout, such as 500ms, 10s or 2m [default: 10s]",
        HelpName = "DURATION",
        Recursive = true,
    };

    public static readonly Option<string?> Output = new("--output", "-o", "--format")
    {
        Description = "Output format: table, wide, json, yaml or name [default: table]",
        HelpName = "FORMAT",
        Recursive = true,
    };

    public static readonly Option<bool> NoHeaders = new("--no-headers")
    {
        Description = "Omit table headers",
        Recursive = true,
    };

    public static readonly Option<string?> Color = new("--color")
    {
        Description = "Colorize output: auto, always or never (NO_COLOR) [default: auto]",
        HelpName = "WHEN",
        Recursive = true,
    };

    public static readonly Option<bool> Quiet = new("--quiet", "-q")
    {
        Description = "Suppress informational messages",
        Recursive = true,
    };

    public static readonly Option<bool> Verbose = new("--verbose", "-v")
    {
        Description = "Log each HTTP request to standard error",
        Recursive = true,
    };

    /// <summary>Attached to the <c>kv</c> commands only, so it is not in <see cref="All"/>.</summary>
    public static readonly Option<bool> PrimaryDatacenter = new("--global")
    {
        Description = "Use the primary datacenter's keys; those written this way are replicated to every datacenter",
        Recursive = true,
        Validators = { RejectWithDatacenter },
    };

    public static IReadOnlyList<Option> All { get; } =
    [
        Address, Token, TokenFile, Namespace, Datacenter, CaCert, CaPath, TlsServerName, ClientCert, ClientKey, TlsSkipVerify, Timeout,
        Output, NoHeaders, Color, Quiet, Verbose,
    ];

    /// <summary>Validators also run for options that were not specified.</summary>
    private static void RejectWithDatacenter(OptionResult global)
    {
        if (!global.Implicit && global.GetResult(Datacenter) is { Implicit: false })
        {
            global.AddError("--global cannot be combined with --datacenter");
        }
    }
}
