using System.Text;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Pairs;

/// <summary>The app behind every pair: one nginx worker that answers static bodies. Its CPU is counted for no pair.</summary>
internal sealed class NginxApp : IAsyncDisposable
{
    /// <summary>Makes the app return what it received: the <c>request</c>, its <c>user</c>, or the <c>headers</c> that a gateway edits.</summary>
    public const string EchoHeader = "X-Bench-Echo";

    /// <summary>nginx's <c>stub_status</c>, whose third line ends with the number of requests.</summary>
    public const string StatusPath = "/status";

    private const string EditedHeaders =
        "for=$http_x_forwarded_for proto=$http_x_forwarded_proto real-ip=$http_x_real_ip gateway=$http_x_gateway baggage=$http_baggage";

    private readonly ProgramProcess _process;

    private NginxApp(ProgramProcess process, int port)
    {
        _process = process;
        Port = port;
    }

    public int Port { get; }

    public static string SocketIn(string folder) => Path.Combine(folder, "app.sock");

    public static async Task<NginxApp> StartAsync(string folder, TimeProvider time, CancellationToken cancel)
    {
        Directory.CreateDirectory(folder);
        foreach (var body in new[] { Body.Small, Body.Chunked, Body.Large, Body.Huge, Body.Download })
        {
            await File.WriteAllBytesAsync(Path.Combine(folder, body.Path[1..]), body.Bytes, cancel);
        }

        var port = FreePorts.Next();
        var nginx = NginxPair.Start("app", folder, $$"""
                open_file_cache max=16 inactive=1h;
                sendfile on;
                sendfile_max_chunk 128k;
                server {
                    listen 127.0.0.1:{{port}} backlog=4096;
                    listen unix:{{SocketIn(folder)}} backlog=4096;
                    root {{folder}};
                    error_page 405 =200 $uri; # a POST gets the same body
                    location = {{Body.Chunked.Path}} { ssi on; ssi_types *; } # what is filtered has no known length

                    # nginx discards a body unless a module asks for it. The mirror does, and the missing file then leads to @api.
                    client_body_buffer_size 512k;
                    open_file_cache_errors on;
                    log_not_found off;
                    location {{Body.Api.Path}} { mirror /mirror; error_page 404 405 = @api; }
                    location = {{StatusPath}} { stub_status; }
                    {{AuthorizerRules.NginxLocations}}
                    location = /mirror { internal; return 204; }
                    location @api {
                        default_type application/json;
                        if ($http_x_bench_echo = request) { return 200 "$request_method $request_uri $http_authorization $request_body"; }
                        if ($http_x_bench_echo = user) { return 200 "$http_x_user"; }
                        if ($http_x_bench_echo = headers) {
                            return 200 "{{EditedHeaders}}";
                        }
                        return 200 '{{Encoding.ASCII.GetString(Body.Api.Bytes)}}';
                    }
                    location = {{Body.Error.Path}} {
                        default_type application/json;
                        return 500 '{{Encoding.ASCII.GetString(Body.Error.Bytes)}}';
                    }
                }
            """);
        var app = new NginxApp(nginx, port);
        await Http.WaitForAsync(nginx, new Uri($"http://127.0.0.1:{port}/small"), TimeSpan.FromSeconds(10), time, cancel);
        return app;
    }

    public ValueTask DisposeAsync() => _process.DisposeAsync();
}
