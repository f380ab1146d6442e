using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.TestKit.Network;
using static Konsul.Mesh.TestKit.Processes.ProcessEndings;

namespace Konsul.Mesh.TestKit.Processes;

/// <summary>A real MariaDB with TLS for the name <see cref="ServerName"/>. Its root is reached through a socket file.</summary>
public sealed class MariaDbProcess : IAsyncDisposable
{
    public const string ServerName = "db.test";

    private const string Server = "/usr/sbin/mariadbd";
    private const string Client = "/usr/bin/mariadb";

    private readonly TemporaryFolder _folder = new();
    private readonly Site? _site;
    private ProgramProcess? _process;

    private MariaDbProcess(Site? site) => _site = site;

    public static bool IsInstalled => File.Exists(Server) && File.Exists(Client);

    /// <summary>Issued the server's certificate, and is trusted for clients.</summary>
    public CertFactory Ca { get; } = new();

    public int Port { get; } = FreePorts.Next();

    public string Address => _site?.Address ?? "127.0.0.1";

    private string[] CommonOptions =>
    [
        "--no-defaults", $"--user={Environment.UserName}", $"--datadir={_folder.File("data")}", "--skip-name-resolve",
        "--innodb-log-file-size=4M", "--innodb-buffer-pool-size=16M",
    ];

    /// <param name="site">A host in a test network; null for loopback.</param>
    public static async Task<MariaDbProcess> CreateAsync(Site? site = null)
    {
        var mariadb = new MariaDbProcess(site);
        await File.WriteAllTextAsync(mariadb._folder.File("ca.pem"), mariadb.Ca.Root.ExportCertificatePem());
        await File.WriteAllTextAsync(mariadb._folder.File("server.pem"), mariadb.IssuePem(ServerName));
        string[] options = [.. mariadb.CommonOptions, "--skip-test-db", "--auth-root-authentication-method=normal"];
        await OutputAsync(ProgramProcess.Start("mariadb-install-db", "/usr/bin/mariadb-install-db", options));
        await mariadb.StartAsync();
        return mariadb;
    }

    /// <summary>A certificate of <see cref="Ca"/> and its key.</summary>
    public string IssuePem(string name)
    {
        using var leaf = Ca.Leaf(new LeafShape { Subject = $"CN={name}", DnsNames = [name] });
        using var key = leaf.GetECDsaPrivateKey()!;
        return $"{leaf.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n";
    }

    public Task StartAsync()
    {
        string[] options =
        [
            .. CommonOptions, $"--bind-address={Address}", $"--port={Port}", $"--socket={_folder.File("socket")}",
            $"--ssl-ca={_folder.File("ca.pem")}", $"--ssl-cert={_folder.File("server.pem")}", $"--ssl-key={_folder.File("server.pem")}",
        ];
        _process = _site?.Start("mariadbd", Server, options) ?? ProgramProcess.Start("mariadbd", Server, options);
        return _process.WaitForLineAsync("ready for connections");
    }

    public async Task StopAsync()
    {
        await ShutDownAsync(_process, Signal.Terminate);
        _process = null;
    }

    /// <summary>Runs SQL as root and returns its rows.</summary>
    public Task<string> QueryAsync(string sql) => OutputAsync(StartClient(sql, ["-u", "root", "-S", _folder.File("socket")]));

    /// <exception cref="InvalidOperationException">The login or the statement failed.</exception>
    public Task<string> QueryAsync(string sql, string user, string password) => OutputAsync(StartQuery(sql, user, password));

    public ProgramProcess StartQuery(string sql, string user, string password) =>
        StartClient(sql, ["-h", Address, "-P", $"{Port}", "-u", user, $"--password={password}"]);

    public async Task<bool> HasUserAsync(string user) => (await QueryAsync("SELECT user FROM mysql.user")).Split('\n').Contains(user);

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        Ca.Dispose();
        _folder.Dispose();
    }

    private static ProgramProcess StartClient(string sql, string[] login) =>
        ProgramProcess.Start("mariadb", Client, ["--no-defaults", "-BN", "--default-character-set=utf8mb4", .. login, "-e", sql]);
}
