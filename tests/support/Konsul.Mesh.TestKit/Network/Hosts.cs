using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.TestKit.Network;

/// <summary>Machines as users have them: each with its own network, a host name that the others resolve, and no root privileges.</summary>
public sealed class Hosts : IAsyncDisposable
{
    private const string Enter = """
        mount --bind "$HOME/hosts" /etc/hosts && mount --bind "$HOME/nsswitch.conf" /etc/nsswitch.conf && mount --bind "$1" "$HOME/bin" &&
        hostname "$2" && shift 2 && exec setpriv --reuid $AS --regid $AS --clear-groups "$@"
        """;

    private readonly TemporaryFolder _folder = new();
    private readonly List<ProgramProcess> _started = [];
    private readonly Dictionary<string, string[]> _records = new() { ["localhost"] = ["::1", "127.0.0.1"] };

    private Hosts(NetworkNamespaces network, string[] names) => (Network, Names) = (network, names);

    public NetworkNamespaces Network { get; }

    public IReadOnlyList<string> Names { get; }

    /// <summary>Receives the last lines of each program at disposal.</summary>
    public Action<string>? Log { get; set; }

    /// <summary>Where programs started from now on come from.</summary>
    public string Dist { get; set; } = Path.GetDirectoryName(Programs.Server)!;

    /// <summary>
    /// Whether a proxy of the current build lets other hosts read its admin port, and trusts its first server unless it is given roots.
    /// This is for scenarios that start proxies before there is a CA, rotate its roots, or run one command on several releases.
    /// </summary>
    public bool OpensProxies { get; set; }

    /// <summary>Each is known as NAME.test.</summary>
    public static async Task<Hosts> CreateAsync(params string[] names)
    {
        var hosts = new Hosts(await NetworkNamespaces.CreateAsync(names.Length), names);
        Directory.CreateDirectory(hosts.PathOf("bin"));
        await File.WriteAllTextAsync(hosts.PathOf("nsswitch.conf"), "hosts: files\n");
        await NetworkNamespaces.OutputAsync("chown", ["65534", hosts._folder.Path]);
        foreach (var name in names)
            hosts.SetRecords($"{name}.test", hosts[name].Address);
        return hosts;
    }

    public Site this[string name] => Network.Sites[Names.ToList().IndexOf(name)];

    public string PathOf(string file) => _folder.File(file);

    public void SetRecords(string name, params string[] addresses)
    {
        _records[name] = addresses;
        File.WriteAllLines(PathOf("hosts"), _records.SelectMany(r => r.Value.Select(address => $"{address} {r.Key}")));
    }

    /// <param name="host">Where to run it.</param>
    /// <param name="command">Words separated by spaces; ~ is a writable folder that all hosts share.</param>
    /// <param name="name">For messages, if the host runs the program more than once.</param>
    /// <param name="setup">
    /// Shell commands to run first, as root in the program's own mount namespace, with cgroups visible. Without them, a proxy gets
    /// <see cref="ProxyLimits.Default"/>.
    /// </param>
    /// <param name="asRoot">For a program that users must run as root too.</param>
    public ProgramProcess Start(string host, string command, string? name = null, string? setup = null, bool asRoot = false)
    {
        var given = command.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        var words = given.Concat(OpeningOptions(given)).Select(w => w.Replace("~", _folder.Path, StringComparison.Ordinal));

        // "ip netns exec" mounts a new /sys, which has no cgroups.
        var site = setup is null
            ? this[host]
            : new Site(this[host].Address, "nsenter", $"--net=/var/run/netns/{Network.Namespace(Names.ToList().IndexOf(host))}");
        var script = $"AS={(asRoot ? 0 : 65534)} && {setup ?? LimitsOf([.. words]) ?? "true"} && {Enter}";
        var process = site.Start(
            $"{name ?? command.Split(' ')[0]} on {host}", "unshare", ["--mount", "--uts", "sh", "-c", script, "sh", Dist, host, .. words],
            new Dictionary<string, string> { ["HOME"] = _folder.Path, ["PATH"] = $"{PathOf("bin")}:/usr/sbin:/usr/bin:/sbin:/bin" });
        lock (_started)
            _started.Add(process);
        return process;
    }

    /// <summary>An nginx with one directive for every path of each port.</summary>
    public void StartNginx(string host, IEnumerable<(int Port, string Directive)> servers)
    {
        var temporary = string.Concat("client_body proxy fastcgi uwsgi scgi".Split(' ').Select(k => $"{k}_temp_path {_folder.Path}; "));
        var blocks = string.Concat(servers.Select(s => $"server {{ listen {s.Port}; location / {{ {s.Directive}; }} }} "));
        File.WriteAllText(PathOf($"{host}.conf"), $$"""
            daemon off; master_process off; pid {{PathOf(host)}}.pid; events { worker_connections 2048; }
            http { access_log off; {{temporary}} {{blocks}} }
            """);
        Start(host, $"nginx -e stderr -c ~/{host}.conf");
    }

    public HttpClient Client(string host, int port) =>
        new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri($"http://{this[host].At(port)}"), Timeout = TimeSpan.FromSeconds(30) };

    public async ValueTask DisposeAsync()
    {
        foreach (var process in _started.GroupBy(p => p.Name).Select(g => g.Last()).Where(p => !p.Name.StartsWith("nginx", StringComparison.Ordinal)))
            Log?.Invoke($"--- {process.Name}\n{string.Join('\n', process.Lines.TakeLast(40))}");
        foreach (var process in _started)
        {
            process.Send(Signal.Kill);
            await process.DisposeAsync();
        }

        await Network.DisposeAsync();
        _folder.Dispose();
    }

    private IEnumerable<string> OpeningOptions(string[] command)
    {
        var verb = command.SkipWhile(word => word != "konsul-proxy").ElementAtOrDefault(1);
        if (!OpensProxies || Dist != Path.GetDirectoryName(Programs.Server) || verb is not ("sidecar" or "gateway" or "agent"))
            yield break;
        if (verb != "agent")
            yield return "--admin-allow-read-from=0.0.0.0/0";
        if (!command.Contains("--ca-cert") && !command.Contains("--issuer-root"))
            yield return "--insecure-trust-first-server";
    }

    private string? LimitsOf(string[] command)
    {
        var program = Path.Combine(Dist, command[0]);
        return ProxyLauncher.IsProxyUnderTest(program) ? ProxyLauncher.Setup(program, command[1..], ProxyLimits.Default) : null;
    }
}
