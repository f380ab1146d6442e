using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using System.Text;
using Konsul.Mesh.Settings.Tests.Vocabulary;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;

namespace Konsul.Mesh.Settings.Tests.Harness;

/// <summary>
/// The apps of every <see cref="Instance"/>, shared by all meshes. They reply with their ID and what they received, unless the
/// <see cref="Request"/> tells them to fail or hang. <see cref="Instance.FirstApi"/> fails a health check that mentions <c>sick</c>.
/// </summary>
public sealed class Apps : IAsyncLifetime
{
    /// <summary>The response header with the ID of the instance that served a request.</summary>
    internal const string InstanceHeader = "app";

    /// <summary>The request header with the ID of the mesh that a request belongs to.</summary>
    internal const string MeshHeader = "mesh";

    private readonly Dictionary<(Instance Instance, string Kind), ListenOptions> _listeners = [];
    private readonly ConcurrentDictionary<string, ImmutableList<Instance>> _visits = new();
    private WebApplication _host = null!;

    internal Credentials Credentials { get; } = new();

    internal LibraryServers LibraryServers { get; } = new();

    /// <summary>The ports of meshes that have ended.</summary>
    internal ConcurrentBag<int[]> SparePorts { get; } = [];

    public async ValueTask InitializeAsync()
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrel(kestrel =>
        {
            foreach (var instance in Instance.All)
            {
                foreach (var kind in (string[])["http", "grpc", "tcp", "http+tls", "grpc+tls", "tcp+tls"])
                    kestrel.Listen(IPAddress.Loopback, 0, listener => Configure(_listeners[(instance, kind)] = listener, instance, kind));
            }
        });
        _host = builder.Build();
        _host.Run(context => RespondAsync(context, InstanceAt(context.Connection.LocalPort)!));
        await _host.StartAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _host.DisposeAsync();
        await LibraryServers.DisposeAsync();
        Credentials.Dispose();
    }

    /// <param name="kind">http, grpc or tcp, optionally with +tls.</param>
    internal int Port(Instance instance, string kind) => _listeners[(instance, kind)].IPEndPoint!.Port;

    /// <summary>The instances that a mesh's requests reached, in order.</summary>
    internal ImmutableList<Instance> Visits(string mesh) => _visits.GetValueOrDefault(mesh, []);

    /// <summary>
    /// The middleware of an instance with the library. It also gets the requests for exposed paths, with LocalPathPort as their local port,
    /// and then plays the instance that has that port.
    /// </summary>
    internal RequestDelegate HandlerOf(Instance instance) =>
        context => RespondAsync(context, InstanceAt(context.Connection.LocalPort) ?? instance);

    private Instance? InstanceAt(int port) => _listeners.FirstOrDefault(l => l.Value.IPEndPoint!.Port == port).Key.Instance;

    private void Configure(ListenOptions listener, Instance instance, string kind)
    {
        listener.Protocols = kind.StartsWith("grpc", StringComparison.Ordinal) ? HttpProtocols.Http2 : HttpProtocols.Http1;
        if (kind.EndsWith("+tls", StringComparison.Ordinal))
        {
            listener.UseHttps(Credentials.Site, tls =>
            {
                tls.ClientCertificateMode =
                    instance == Instance.ThirdApi ? ClientCertificateMode.RequireCertificate : ClientCertificateMode.NoCertificate;
                tls.ClientCertificateValidation = (certificate, _, _) => certificate.Equals(Credentials.Site);
            });
        }

        if (kind.StartsWith("tcp", StringComparison.Ordinal))
            listener.Run(connection => RespondAsync(connection, instance));
    }

    private static async Task RespondAsync(ConnectionContext connection, Instance instance)
    {
        using var reader = new StreamReader(connection.Transport.Input.AsStream());
        if (await reader.ReadLineAsync() is not { } line || line.Contains($"{Request.FailHeader}={instance.Id}", StringComparison.Ordinal))
        {
            connection.Abort();
            return;
        }

        await connection.Transport.Output.WriteAsync(Encoding.ASCII.GetBytes($"{instance.Id}\n"));
        await reader.ReadToEndAsync();
    }

    private async Task RespondAsync(HttpContext context, Instance instance)
    {
        var (request, response) = (context.Request, context.Response);
        var visits = _visits.AddOrUpdate(request.Headers[MeshHeader].ToString(), [instance], (_, before) => before.Add(instance));
        using var reader = new StreamReader(request.Body);
        var mentionsSick = $"{request.Path}{await reader.ReadToEndAsync()}".Contains("sick", StringComparison.Ordinal);
        var isSick = mentionsSick && instance == Instance.FirstApi;
        var isGrpc = (response.ContentType = request.ContentType) == "application/grpc";
        if (Selects(Request.HangHeader))
            await Task.Delay(Timeout.Infinite, context.RequestAborted);
        if (Selects(Request.FailHeader) || isSick)
        {
            (response.StatusCode, response.Headers.GrpcStatus) = isGrpc ? (200, "14") : (503, null);
            return;
        }

        foreach (var (key, value) in request.Headers)
            response.Headers[Reply.EchoPrefix + key] = value;
        response.Headers[Reply.EchoPrefix + "path"] = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        response.Headers[InstanceHeader] = instance.Id;

        // A header for rows to edit.
        response.Headers["k"] = "old";

        // The gRPC message is a HealthCheckResponse with the status SERVING.
        await response.WriteAsync(isGrpc ? "\0\0\0\0\u0002\u0008\u0001" : Credentials.Variables["jwks"]);
        if (request.Headers.ContainsKey(Request.HoldHeader))
            await Task.Delay(Timeout.Infinite, context.RequestAborted);
        if (isGrpc)
            response.AppendTrailer("grpc-status", "0");

        // The header has an instance's ID, or a number that selects so many of the mesh's first requests.
        bool Selects(string header)
        {
            var selector = request.Headers[header].ToString();
            return int.TryParse(selector, out var firstRequests) ? visits.Count <= firstRequests : selector == instance.Id;
        }
    }
}
