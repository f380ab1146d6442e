using Konsul.Mesh.AspNetCore.Configuration;
using Konsul.Mesh.Model.Text;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Konsul.Mesh.AspNetCore;

/// <summary>
/// The settings of the mesh in this app. They are read from the configuration section <c>Konsul:Mesh</c>. Each has the name and the meaning
/// of an option of <c>konsul-proxy sidecar</c>, so <c>TokenFile</c> is <c>--token-file</c>.
/// </summary>
public sealed class KonsulMeshOptions
{
    /// <summary>The configuration section.</summary>
    public const string SectionName = "Konsul:Mesh";

    /// <summary>
    /// Whether the app joins the mesh. Without it, the app listens and calls as if it had no library. By default it joins, except under a
    /// test server, <c>WebApplicationFactory</c> or the generator of OpenAPI documents.
    /// </summary>
    public bool? Enabled
    {
        get => bool.TryParse(Get(nameof(Enabled)), out var isEnabled) ? isEnabled : null;
        set => Settings[nameof(Enabled)] = value?.ToString();
    }

    /// <summary>The name of the service, as <c>NAME</c> or <c>NAMESPACE/NAME</c>. The default is the name of the application.</summary>
    public string? Service
    {
        get => Get(nameof(Service));
        set => Settings[nameof(Service)] = value;
    }

    /// <summary>The version of the app, such as a build number. <see cref="Guard"/> needs it.</summary>
    public string? ServiceVersion
    {
        get => Get(nameof(ServiceVersion));
        set => Settings[nameof(ServiceVersion)] = value;
    }

    /// <summary>A duration such as <c>2m</c>. A new version is then held, and tried on a share of the calls for that long.</summary>
    public string? Guard
    {
        get => Get(nameof(Guard));
        set => Settings[nameof(Guard)] = value;
    }

    /// <summary>With <c>hold</c>, a version that had too few calls to be judged stays held. The default is <c>release</c>.</summary>
    public string? GuardUnjudged
    {
        get => Get(nameof(GuardUnjudged));
        set => Settings[nameof(GuardUnjudged)] = value;
    }

    /// <summary>The gRPC addresses of the servers, separated by commas. The default is <c>127.0.0.1:8503</c>.</summary>
    public string? Server
    {
        get => Get(nameof(Server));
        set => Settings[nameof(Server)] = value;
    }

    /// <summary><see cref="Server"/> as a list.</summary>
    public IReadOnlyList<string> Servers
    {
        get => SettingValues.ToList(Server);
        set => SetList(nameof(Server), value);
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

    /// <summary>A file with the roots that verify the servers. Only a server on loopback can do without.</summary>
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

    /// <summary><see cref="Upstream"/> as a list.</summary>
    public IReadOnlyList<string> Upstreams
    {
        get => SettingValues.ToList(Upstream);
        set => SetList(nameof(Upstream), value);
    }

    /// <summary>Only health checks with one of these tags decide whether the app gets calls. By default all do.</summary>
    public IReadOnlyList<string> HealthCheckTags
    {
        get => SettingValues.ToList(Get(nameof(HealthCheckTags)));
        set => SetList(nameof(HealthCheckTags), value);
    }

    /// <summary>Only the health checks that it selects decide whether the app gets calls. It applies beside the tags.</summary>
    public Func<HealthCheckRegistration, bool>? HealthCheckPredicate { get; set; }

    /// <summary>The time between two runs of the app's health checks. The default is 10 s.</summary>
    public TimeSpan? CheckInterval
    {
        get => SettingValues.ToDuration(Get(nameof(CheckInterval)));
        set => SetDuration(nameof(CheckInterval), value);
    }

    /// <summary>The limit for one run of the app's health checks. The default is 5 s.</summary>
    public TimeSpan? CheckTimeout
    {
        get => SettingValues.ToDuration(Get(nameof(CheckTimeout)));
        set => SetDuration(nameof(CheckTimeout), value);
    }

    /// <summary>How long calls in flight may take when the app stops.</summary>
    public TimeSpan? DrainTimeout
    {
        get => SettingValues.ToDuration(Get(nameof(DrainTimeout)));
        set => SetDuration(nameof(DrainTimeout), value);
    }

    /// <summary>Every setting by name, including those that have no property, such as <c>Redis</c>. Null leaves one unset.</summary>
    public IDictionary<string, string?> Settings { get; } = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);

    private string? Get(string name) => Settings.TryGetValue(name, out var value) ? value : null;

    private void SetList(string name, IReadOnlyList<string> values)
    {
        ArgumentNullException.ThrowIfNull(values);
        Settings[name] = string.Join(',', values);
    }

    private void SetDuration(string name, TimeSpan? value) => Settings[name] = value is { } time ? DurationText.Format(time) : null;
}
