using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Releases;
using Konsul.Mesh.Releases.Recordings;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Startup;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Server.Tests.Upgrades;

/// <summary>A server of the current build in this process, on the data and the clock of a recording.</summary>
internal sealed class RecordedServer : IAsyncDisposable
{
    private readonly TaskCompletionSource<KonsulServer> _host = new();
    private readonly InProcessProgram _program;

    private RecordedServer(Recording recording, string folder, string httpAddress, string grpcAddress, IEnumerable<string> moreOptions)
    {
        var data = recording.PathOf(Path.Combine(folder, "data"));
        string[] options =
        [
            "--node-id", "node-0", "--data-dir", data, "--ca-kek-file", $"{data}.kek", "--http-addr", httpAddress,
            "--grpc-addr", grpcAddress, "--dns-addr", "127.0.0.1:0", "--raft-addr", "127.0.0.1:0", "--default-intention-policy", "allow",
            .. moreOptions,
        ];
        _program = new InProcessProgram(ServerOptions.Schema, options, recording.Time, async context =>
        {
            var parts = ServerParts.Of(context, () => StaticDefinitions.Empty);
            await using var host = await KonsulServer.StartAsync(ServerSettings.From(context.Values), parts, context.Drain.Draining);
            _host.SetResult(host);
            await await Task.WhenAny(context.WhenDrainingAsync(), host.Failed);
            return 0;
        });
        Api = new AdminClient(new Uri($"http://{httpAddress}"), _program.ThrowIfEnded);
    }

    public AdminClient Api { get; }

    public KonsulServer Host => _host.Task.Result;

    /// <summary>Starts the only server of a recording, with ACLs.</summary>
    public static Task<RecordedServer> StartAsync(Recording recording, params string[] options) =>
        StartAsync(recording, folder: "", grpcAddress: "127.0.0.1:0", [.. PreviousRelease.ServerOptions, .. options]);

    /// <summary>Starts a server at the address that the others have stored. See <see cref="ReserveAddressesAsync"/>.</summary>
    public static Task<RecordedServer> StartAtItsAddressAsync(Recording recording, string folder, IEnumerable<string> options) =>
        StartAsync(recording, folder, recording.Manifest.GrpcAddresses[folder], ["--join-token", ClusterProcesses.JoinToken, .. options]);

    /// <summary>
    /// The recorded addresses are random ones on loopback, so only another run of the same test can be using them. This waits for that run.
    /// </summary>
    public static async Task<IDisposable> ReserveAddressesAsync(Recording recording)
    {
        var path = Path.Combine(Path.GetTempPath(), $"konsul-{recording.Manifest.GrpcAddresses.Values.Min()}-{Environment.UserName}.lock");
        FileStream? reservation = null;
        await Eventually.HoldsAsync("the recorded addresses are free", () =>
        {
            reservation = new FileStream(path, FileMode.OpenOrCreate, FileAccess.Write, FileShare.None);
            return Task.FromResult(true);
        });
        return reservation!;
    }

    public async ValueTask DisposeAsync()
    {
        Api.Dispose();
        await _program.DisposeAsync();
    }

    private static async Task<RecordedServer> StartAsync(Recording recording, string folder, string grpcAddress, string[] options)
    {
        var server = new RecordedServer(recording, folder, $"127.0.0.1:{FreePorts.Next()}", grpcAddress, options);
        try
        {
            await server._program.WaitUntilReadyAsync(server.Api.Http, "/health/ready");
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }
}
