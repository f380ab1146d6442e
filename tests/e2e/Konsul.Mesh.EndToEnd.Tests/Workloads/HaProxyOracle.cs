using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Neighbors;
using Konsul.Mesh.TestKit.Processes;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Konsul.Mesh.EndToEnd.Tests.Workloads;

/// <summary>
/// Two HAProxy processes with mTLS between them, in front of the same kind of apps as the mesh. A workload that loses no call here is
/// harmless, and the machine can carry it.
/// </summary>
internal static class HaProxyOracle
{
    public static async Task<WorkloadResult> RunAsync(Workload workload, bool hasTls)
    {
        using var folder = new TemporaryFolder();
        await using var http = await FakeApp.StartAsync(WorkloadApp.HandleAsync);
        await using var grpc = await FakeApp.StartAsync(WorkloadApp.HandleAsync, HttpProtocols.Http2);
        await using var tcp = TcpEcho.Start();
        var pem = await WriteCertificateAsync(folder.Path);
        var (entry, hop) = (FreeNeighborPorts(), FreeNeighborPorts());

        var mutual = $"ssl crt {pem} ca-file {pem} verify required";
        await using var inbound = await StartAsync(folder.Path, "inbound", $"""
            {Listen("http", $"{hop.Http} {mutual}", $"{http.Port}")}
            {Listen("grpc", $"{hop.Grpc} {mutual} alpn h2", $"{grpc.Port} proto h2")}
              # Kestrel refuses the scheme https without TLS.
              http-request set-uri http://%[req.hdr(host)]%[pathq]
            {Listen("tcp", $"{hop.Tcp} {mutual}", $"{tcp.Port}")}
            """);
        var front = hasTls ? $"ssl crt {pem} alpn h2,http/1.1" : "";
        await using var outbound = await StartAsync(folder.Path, "outbound", $"""
            {Listen("http", $"{entry.Http} {front}", $"{hop.Http} {mutual}")}
            {Listen("grpc", $"{entry.Grpc} {front}", $"{hop.Grpc} {mutual} alpn h2")}
            {Listen("tcp", $"{entry.Tcp}", $"{hop.Tcp} {mutual}")}
            """);

        await Eventually.HoldsAsync("HAProxy serves", () => WorkloadMesh.ProbeAsync(entry, hasTls));
        return await WorkloadRun.RunAsync(workload, entry, hasTls);
    }

    private static NeighborPorts FreeNeighborPorts() => new(FreePorts.Next(), FreePorts.Next(), FreePorts.Next());

    private static string Listen(string service, string bind, string server) => $"""
        listen {service}
          mode {(service == "tcp" ? "tcp" : "http")}
          bind 127.0.0.1:{bind}
          server next 127.0.0.1:{server}
        """;

    private static async Task<ProgramProcess> StartAsync(string folder, string name, string listeners)
    {
        var path = Path.Combine(folder, $"{name}.cfg");
        await File.WriteAllTextAsync(path, $"""
            global
              maxconn 8000
              nbthread 1
            defaults
              timeout connect 30s
              timeout client 60s
              timeout server 60s
            {listeners}

            """);
        return ProgramProcess.Start($"haproxy-{name}", Programs.Find("haproxy")!, ["-db", "-f", path]);
    }

    /// <returns>The path of a self-signed certificate with its key, which both ends show and trust.</returns>
    private static async Task<string> WriteCertificateAsync(string folder)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={NeighborMesh.TlsHost}", key, HashAlgorithmName.SHA256);
        var now = TimeProvider.System.GetUtcNow();
        using var certificate = request.CreateSelfSigned(now.AddDays(-1), now.AddDays(1));
        var path = Path.Combine(folder, "peer.pem");
        await File.WriteAllTextAsync(path, $"{certificate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n");
        return path;
    }
}
