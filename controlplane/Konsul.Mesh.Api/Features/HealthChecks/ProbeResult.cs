using System.Net.Sockets;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Api.Features.HealthChecks;

/// <param name="Cause">Matters only if the status is critical.</param>
internal readonly record struct ProbeResult(CheckStatus Status, string Output, CheckCause Cause = CheckCause.Reported)
{
    /// <summary>The result of a probe that an exception ended. A host that cannot be reached has said nothing about its health.</summary>
    public static ProbeResult Failed(string output, Exception? error)
    {
        var isUnreachable = error?.GetBaseException() is SocketException
        {
            SocketErrorCode: SocketError.HostUnreachable or SocketError.NetworkUnreachable,
        };
        return new(CheckStatus.Critical, output, isUnreachable ? CheckCause.NoResponse : CheckCause.Reported);
    }
}
