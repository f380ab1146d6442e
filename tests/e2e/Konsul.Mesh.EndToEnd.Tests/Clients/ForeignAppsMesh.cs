using System.Globalization;
using System.Runtime.CompilerServices;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Clients;

/// <summary>A mesh for apps and clients that others wrote.</summary>
public sealed class ForeignAppsMesh : IAsyncLifetime
{
    private MeshHarness _mesh = null!;

    public async ValueTask InitializeAsync() => _mesh = await MeshHarness.StartAsync();

    public ValueTask DisposeAsync() => _mesh.DisposeAsync();

    /// <summary>A real nginx, which closes its connections after a few requests each.</summary>
    public async Task<int> StartNginxAsync()
    {
        var (port, folder) = (FreePorts.Next(), Directory.CreateDirectory(Path.Combine(_mesh.Folder, "nginx")).FullName);
        var config = Path.Combine(folder, "nginx.conf");
        await File.WriteAllTextAsync(config, $$"""
            daemon off;
            master_process off;
            pid {{folder}}/nginx.pid;
            error_log stderr notice;
            events { worker_connections 512; }
            http {
              access_log off;
              keepalive_requests 20;
              client_body_temp_path {{folder}}/body;
              proxy_temp_path {{folder}}/proxy;
              fastcgi_temp_path {{folder}}/fastcgi;
              uwsgi_temp_path {{folder}}/uwsgi;
              scgi_temp_path {{folder}}/scgi;
              server {
                listen 127.0.0.1:{{port.ToString(CultureInfo.InvariantCulture)}};
                location / { return 200 "nginx"; }
              }
            }
            """);
        _mesh.Keep(ProgramProcess.Start("nginx", Programs.Find("nginx")!, ["-c", config, "-p", folder]));
        return port;
    }

    /// <summary>Stops the app with the mesh.</summary>
    public T Keep<T>(T app)
        where T : IAsyncDisposable => _mesh.Keep(app);

    /// <summary>Puts an app behind a sidecar, and a caller's sidecar before that.</summary>
    /// <returns>Where a client reaches it.</returns>
    public async Task<string> JoinAsync(string service, int appPort)
    {
        var port = FreePorts.Next();
        await _mesh.AddSidecarAsync(service, service, appPort);
        await _mesh.AddSidecarAsync($"calls-{service}", $"calls-{service}", _mesh.Keep(await FakeApp.SayingAsync("")).Port, "--upstream", $"{service}:{port}");
        return $"127.0.0.1:{port}";
    }

    /// <summary>The scripts of Clients/http, with their packages; skips the running test where there is no npm.</summary>
    public static async Task<string> NodeFolderAsync()
    {
        var folder = Path.Combine(Here(), "http");
        var obstacle = await NodePackages.WhyNotAsync(folder);
        Assert.SkipWhen(obstacle is not null, obstacle ?? "");
        return folder;
    }

    private static string Here([CallerFilePath] string file = "") => Path.GetDirectoryName(file)!;
}
