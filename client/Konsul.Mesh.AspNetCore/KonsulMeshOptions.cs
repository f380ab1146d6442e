namespace Konsul.Mesh.AspNetCore;

/// <summary>
/// The settings of the mesh in this app. They are read from the configuration section <c>Konsul:Mesh</c>. Each has the name and the meaning
/// of an option of <c>konsul-proxy sidecar</c>, so <c>TokenFile</c> is <c>--token-file</c>.
/// </summary>
public sealed class KonsulMeshOptions
{
    /// <summary>The configuration section.</summary>
    public const string SectionName = "Konsul:Mesh";

    /// <summary>The name of the service, as <c>NAME</c> or <c>NAMESPACE/NAME</c>. The default is the name of the application.</summary>
    public string? Service
    {
        get => Get(nameof(Service));
        set => Settings[nameof(Service)] = value;
    }

    /// <summary>The gRPC addresses of the servers, separated by commas. The default is <c>127.0.0.1:8503</c>.</summary>
    public string? Server
    {
        get => Get(nameof(Server));
        set => Settings[nameof(Server)] = value;
    }

    /// <summary>The ACL token.</summary>
    public string? Token
    {
        get => Get(nameof(Token));
        set => Settings[nameof(Token)] = value;
    }

    /// <summary>A file with the ACL token. It is read again when it changes.</summary>
    public string? TokenFile
    {
        get => Get(nameof(TokenFile));
        set => Settings[nameof(TokenFile)] = value;
    }

    /// <summary>A file with the roots that verify the servers. By default the first server's roots are trusted.</summary>
    public string? CaCert
    {
        get => Get(nameof(CaCert));
        set => Settings[nameof(CaCert)] = value;
    }

    /// <summary>A directory of this instance alone, from which it can start while no server is reachable.</summary>
    public string? CacheDir
    {
        get => Get(nameof(CacheDir));
        set => Settings[nameof(CacheDir)] = value;
    }

    /// <summary>The address of the port for probes and Prometheus, such as <c>0.0.0.0:20200</c>. By default there is none.</summary>
    public string? HealthAddr
    {
        get => Get(nameof(HealthAddr));
        set => Settings[nameof(HealthAddr)] = value;
    }

    /// <summary>Local ports for clients such as database drivers, as <c>NAME:PORT</c> and separated by commas.</summary>
    public string? Upstream
    {
        get => Get(nameof(Upstream));
        set => Settings[nameof(Upstream)] = value;
    }

    /// <summary>Every setting by name, including those that have no property, such as <c>Redis</c>. Null leaves one unset.</summary>
    public IDictionary<string, string?> Settings { get; } = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);

    private string? Get(string name) => Settings.TryGetValue(name, out var value) ? value : null;
}
