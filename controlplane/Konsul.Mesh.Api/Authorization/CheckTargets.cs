using System.Net;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Net;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.Api.Authorization;

/// <summary>
/// Keeps a tenant from aiming a server at that server's own addresses (SSRF). A check is restricted unless its token has
/// <c>operator:write</c>, or <c>node:write</c> on the servers that may run it.
/// </summary>
internal static class CheckTargets
{
    /// <summary>
    /// Marks a restricted check. It is stored among the headers, because a new field would change the state digest.
    /// It is neither shown nor sent.
    /// </summary>
    public const string RestrictedHeader = "X-Konsul-Restricted";

    public const string Reason = "A server runs a script, or probes its own or a link-local address, only for a check that was "
        + "registered with operator:write, or with node:write on every server that may run it. A node agent runs any check of its host";

    /// <summary>Rejects the targets that are known to be local, and marks the others for <see cref="Allows"/>.</summary>
    public static Command Confine(RequestAccess access, StateView view, Command command)
    {
        if (command is not Register register || !register.Checks.Any(IsProbed) || access.Allows(AclResource.Operator, AclAccess.Write, ""))
            return command;
        var servers = view.Cluster.Servers.Select(server => server.Name).ToList();
        var isOnServer = servers.Contains(register.Node.Name);
        if ((isOnServer ? [register.Node.Name] : servers).Find(s => !access.Allows(AclResource.Node, AclAccess.Write, s)) is not { } runner)
            return command;
        if (register.Checks.FirstOrDefault(check => IsProbed(check) && IsKnownToBeLocal(check.Definition, isOnServer)) is { } local)
            access.Require(AclResource.Node, AclAccess.Write, runner, ReasonFor(register, local));
        return register with { Checks = [.. register.Checks.Select(check => IsProbed(check) ? Restrict(check) : check)] };
    }

    /// <summary>Whether a probe may connect to a resolved address.</summary>
    public static bool Allows(CheckDefinition check, IPEndPoint target) =>
        !check.Header.ContainsKey(RestrictedHeader) || !LocalAddresses.Contains(target.Address) || IsSidecarCheck(check, target);

    private static string ReasonFor(Register register, HealthCheck check) =>
        check.Definition.Tcp.Length > 0 && register.Services.Any(s => s.Id == check.ServiceId && s.Kind == ServiceKind.ConnectProxy)
            ? $"The sidecar's TCP check needs a port from {SidecarPorts.First} to {SidecarPorts.Last}. {Reason}"
            : Reason;

    /// <summary>A check without a type is reported by its registrant.</summary>
    private static bool IsProbed(HealthCheck check) =>
        check.Type.Length > 0 && (UrlOf(check.Definition) is not null || check.Definition.ScriptArgs is not null);

    private static HealthCheck Restrict(HealthCheck check) =>
        check with { Definition = check.Definition with { Header = check.Definition.Header.SetItem(RestrictedHeader, ["true"]) } };

    private static bool IsKnownToBeLocal(CheckDefinition check, bool runsHere) => check.ScriptArgs is not null
        || (Uri.TryCreate(UrlOf(check), UriKind.Absolute, out var url) && IPAddress.TryParse(url.IdnHost, out var address)
            && (runsHere ? LocalAddresses.Contains(address) : LocalAddresses.IsScoped(address))
            && !IsSidecarCheck(check, new IPEndPoint(address, url.Port > 0 ? url.Port : SidecarPorts.First)));

    /// <summary>The default check of a sidecar on a server's machine connects to an allotted port and sends nothing.</summary>
    private static bool IsSidecarCheck(CheckDefinition check, IPEndPoint target) =>
        check is { Tcp.Length: > 0, TcpUseTls: false, Http: "" } && target.Port is >= SidecarPorts.First and <= SidecarPorts.Last
        && (IPAddress.IsLoopback(target.Address) || !LocalAddresses.IsScoped(target.Address));

    private static string? UrlOf(CheckDefinition check) => check.Http.Length > 0 ? check.Http
        : (check.Tcp.Length > 0 ? check.Tcp : check.Udp ?? check.Grpc ?? check.H2Ping) is { } authority ? $"http://{authority}"
        : null;
}
