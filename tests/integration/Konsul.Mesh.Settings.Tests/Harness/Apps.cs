using System.Collections.Concurrent;
using System.Net;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;

namespace Konsul.Mesh.Settings.Tests.Harness;

/// <summary>
/// The apps, which reply with their letter and what they received. The request headers <c>fail</c> and <c>hang</c> name the instances that
/// do so, or how many of a mesh's first requests. Instance a fails health checks for <c>sick</c>.
/// </summary>
public sealed class Apps : IAsyncLifetime
{
    private readonly Dictionary<(char, string), ListenOptions> _listeners = [];
    private readonly ConcurrentDictionary<string, string> _visits = new();
    private WebApplication _host = null!;

    internal Credentials Credentials { get; } = new();

    /// <summary>The ports of meshes that have ended.</summary>
    internal ConcurrentBag<int[]> SparePorts { get; } = [];

    public async ValueTask InitializeAsync()
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrel(kestrel =>
        {
            foreach (var name in "abcwxyz")
            {
                foreach (var kind in (string[])["http", "grpc", "tcp", "http+tls", "grpc+tls", "tcp+tls"])
                    kestrel.Listen(IPAddress.Loopback, 0, listener => Configure(_listeners[(name, kind)] = listener, name, kind));
            }
        });
        _host = builder.Build();
        _host.Run(RespondAsync);
        await _host.StartAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _host.DisposeAsync();
        Credentials.Dispose();
    }

    /// <param name="kind">http, grpc or tcp, optionally with +tls.</param>
    internal int Port(char name, string kind) => _listeners[(name, kind)].IPEndPoint!.Port;

    /// <summary>The instances that a mesh's requests reached, in order.</summary>
    internal string Visits(string mesh) => _visits.GetValueOrDefault(mesh, "");

    private void Configure(ListenOptions listener, char name, string kind)
    {
        listener.Protocols = kind.StartsWith("grpc", StringComparison.Ordinal) ? HttpProtocols.Http2 : HttpProtocols.Http1;
        if (kind.EndsWith("+tls", StringComparison.Ordinal))
        {
            listener.UseHttps(Credentials.Site, tls =>
            {
                tls.ClientCertificateMode = name == 'c' ? ClientCertificateMode.RequireCertificate : ClientCertificateMode.NoCertificate;
                tls.ClientCertificateValidation = (certificate, _, _) => certificate.Equals(Credentials.Site);
            });
        }

        if (kind.StartsWith("tcp", StringComparison.Ordinal))
            listener.Run(connection => RespondAsync(connection, name));
    }

    private static async Task RespondAsync(ConnectionContext connection, char name)
    {
        using var reader = new StreamReader(connection.Transport.Input.AsStream());
        if (await reader.ReadLineAsync() is not { } line || line.Contains($"fail={name}", StringComparison.Ordinal))
        {
            connection.Abort();
            return;
        }

        await connection.Transport.Output.WriteAsync(Encoding.ASCII.GetBytes($"{name}\n"));
        await reader.ReadToEndAsync();
    }

    private async Task RespondAsync(HttpContext context)
    {
        var (request, response) = (context.Request, context.Response);
        var name = _listeners.First(l => l.Value.IPEndPoint!.Port == context.Connection.LocalPort).Key.Item1;
        var count = _visits.AddOrUpdate(request.Headers["mesh"].ToString(), $"{name}", (_, before) => before + name).Length;
        using var reader = new StreamReader(request.Body);
        var isSick = $"{request.Path}{await reader.ReadToEndAsync()}".Contains("sick", StringComparison.Ordinal) && name == 'a';
        var isGrpc = (response.ContentType = request.ContentType) == "application/grpc";
        if (Selects("hang"))
            await Task.Delay(Timeout.Infinite, context.RequestAborted);
        if (Selects("fail") || isSick)
        {
            (response.StatusCode, response.Headers.GrpcStatus) = isGrpc ? (200, "14") : (503, null);
            return;
        }

        foreach (var (key, value) in request.Headers)
            response.Headers[$"seen-{key}"] = value;
        response.Headers["seen-path"] = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        (response.Headers["app"], response.Headers["k"]) = ($"{name}", "old");

        // The gRPC message is a HealthCheckResponse with the status SERVING.
        await response.WriteAsync(isGrpc ? "\0\0\0\0\u0002\u0008\u0001" : Credentials.Variables["jwks"]);
        if (request.Headers.ContainsKey("hold"))
            await Task.Delay(Timeout.Infinite, context.RequestAborted);
        if (isGrpc)
            response.AppendTrailer("grpc-status", "0");

        bool Selects(string header) => request.Headers[header].ToString() is var which && int.TryParse(which, out var first)
            ? count <= first
            : which.Contains(name, StringComparison.Ordinal);
    }
}
