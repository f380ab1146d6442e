using System.Net.Http.Json;

namespace Konsul.Mesh.TestKit.Processes;

/// <summary>A client or server from tests/support/grpc-apps, on loopback.</summary>
public sealed record GrpcAppProcess(ProgramProcess Process, int Port) : IAsyncDisposable
{
    public const string Python = "python";
    public const string Node = "node";
    public const string Go = "go";

    /// <summary>Debian's gRPC for Python, the oldest that is supported.</summary>
    public const string OldPython = "old-python";

    private static readonly string Folder = Path.Combine(Programs.Root, "tests", "support", "grpc-apps");
    private static readonly string Interpreter = Programs.InCondaPrefix("grpcio", "python3");
    private static readonly string GoApp = Path.Combine(Programs.Root, "artifacts", "grpc-apps", "app");
    private static readonly HttpClient Http = new();

    /// <summary>Installs the npm packages. Returns why the apps cannot run, or null.</summary>
    public static async Task<string?> WhyNotAsync() =>
        File.Exists(Interpreter) ? await NodePackages.WhyNotAsync(Folder) : "grpcio from conda-forge is not installed";

    public static string? WhyNotGo() => File.Exists(GoApp) ? null : "eng/tools/grpc-go.sh has not built the Go app";

    /// <summary>The environment of an app whose <c>konsul-proxy xds</c> writes to <paramref name="directory"/>.</summary>
    public static Dictionary<string, string> XdsEnvironment(string directory, bool nodeRbac = true) => new()
    {
        ["GRPC_XDS_BOOTSTRAP"] = Path.Combine(directory, "bootstrap.json"),
        ["GRPC_XDS_EXPERIMENTAL_RBAC"] = nodeRbac ? "true" : "false",
    };

    public static Task<GrpcAppProcess> StartServerAsync(
        string language, string name, int port, string credentials, IReadOnlyDictionary<string, string>? environment = null) =>
        StartAsync(language, "server", port, [credentials, name], environment);

    public static Task<GrpcAppProcess> StartClientAsync(
        string language, string credentials, IReadOnlyDictionary<string, string>? environment = null) =>
        StartAsync(language, "client", FreePorts.Next(), [credentials], environment);

    /// <summary>Starts a Node process that makes one slow call and closes its channel.</summary>
    public static ProgramProcess StartJob(string target, IReadOnlyDictionary<string, string> environment) =>
        ProgramProcess.Start("node job", "node", ["app.mjs", "job", target, "xds"], environment, Folder);

    /// <param name="header">NAME:VALUE.</param>
    public async Task<GrpcCalls> CallAsync(string target, string method = "Get", int count = 1, string header = "")
    {
        Process.ThrowIfEnded();
        var query = $"target={target}&method={method}&count={count}&header={header}";
        return (await Http.GetFromJsonAsync<GrpcCalls>($"http://127.0.0.1:{Port}/?{query}"))!;
    }

    /// <summary>Waits until ten calls in a row have the outcome.</summary>
    public Task UntilAsync(string target, string outcome, string method = "Get", string header = "") => Eventually.HoldsAsync(
        $"{Process.Name} gets {outcome} from {target} {method} {header}",
        async () =>
        {
            var calls = await CallAsync(target, method, 1, header);
            if (calls.Are(outcome))
                calls = await CallAsync(target, method, 9, header);
            return calls.Are(outcome) ? null : $"{calls}\n{Process.StateText()}";
        });

    public ValueTask DisposeAsync() => Process.DisposeAsync();

    private static async Task<GrpcAppProcess> StartAsync(
        string language, string role, int port, string[] arguments, IReadOnlyDictionary<string, string>? environment)
    {
        string[] command = language switch
        {
            Python => [Interpreter, "app.py"],
            OldPython => ["/usr/bin/python3", "app.py"],
            Go => [GoApp],
            _ => ["node", "app.mjs"],
        };
        var process = ProgramProcess.Start(
            $"{language} {role}", command[0], [.. command[1..], role, $"127.0.0.1:{port}", .. arguments], environment, Folder);
        await process.WaitForLineAsync("started");
        return new GrpcAppProcess(process, port);
    }
}
