using System.Net;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Api.Features.HealthChecks;

/// <summary>
/// Whether this server can run a check of another node. Script checks never qualify; loopback targets qualify only if that
/// node is on loopback too.
/// </summary>
public static class RemoteCheckPolicy
{
    public static bool CanRun(HealthCheck check, Node? node) => check.Type switch
    {
        CheckKind.Http => IsShared(Uri.TryCreate(check.Definition.Http, UriKind.Absolute, out var uri) ? uri.IdnHost : "", node),
        CheckKind.Tcp => IsShared(HostOf(check.Definition.Tcp), node),
        CheckKind.Udp => IsShared(HostOf(check.Definition.Udp), node),
        CheckKind.H2Ping => IsShared(HostOf(check.Definition.H2Ping), node),
        CheckKind.Grpc => IsShared(GrpcTarget.TryParse(check.Definition.Grpc, out var target) ? target.Address.Host : "", node),
        CheckKind.Script => false,
        _ => true,
    };

    private static bool IsShared(string host, Node? node) => !IsLoopback(host) || IsLoopback(node?.Address ?? "");

    private static string HostOf(string? address) => TargetAddress.TryParse(address, out var target) ? target.Host : "";

    private static bool IsLoopback(string host) =>
        host.Equals("localhost", StringComparison.OrdinalIgnoreCase) || (IPAddress.TryParse(host.Trim('[', ']'), out var address) && IPAddress.IsLoopback(address));
}
