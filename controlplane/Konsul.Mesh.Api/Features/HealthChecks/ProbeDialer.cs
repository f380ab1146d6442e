using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Api.Features.HealthChecks;

/// <summary>Opens every probe's connection. It dials the addresses that it has checked, so a DNS record cannot change in between.</summary>
internal static class ProbeDialer
{
    /// <exception cref="SocketException">The name does not resolve, or only to addresses that the check may not reach.</exception>
    public static async Task<IPEndPoint[]> ResolveAsync(CheckDefinition check, string host, int port, CancellationToken cancellation)
    {
        var resolved = await HappyEyeballs.ResolveAsync(host, port, cancellation);
        return Array.FindAll(resolved, target => CheckTargets.Allows(check, target)) is [_, ..] allowed
            ? allowed
            : throw new SocketException((int)SocketError.AccessDenied, CheckTargets.Reason);
    }

    public static async Task<Socket> ConnectAsync(CheckDefinition check, string host, int port, CancellationToken cancellation)
    {
        var targets = await ResolveAsync(check, host, port, cancellation);
        return await HappyEyeballs.ConnectAsync(targets, cancellation);
    }

    /// <summary>For a handler that serves only this check: a pooled connection would bypass the policy of another.</summary>
    public static Func<SocketsHttpConnectionContext, CancellationToken, ValueTask<Stream>> ConnectCallback(CheckDefinition check) =>
        async (context, cancellation) => new NetworkStream(
            await ConnectAsync(check, context.DnsEndPoint.Host, context.DnsEndPoint.Port, cancellation),
            ownsSocket: true);
}
