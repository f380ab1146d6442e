using System.Net;

namespace Konsul.Mesh.AspNetCore.Runtime;

/// <summary>The remote address of every meshed request.</summary>
/// <remarks>
/// Apps admit local callers to pages such as Hangfire's dashboard, so a caller must not look local. But <c>UseForwardedHeaders</c> trusts
/// only 127.0.0.0/8 by default, with options that the library cannot reach. The preferred address is within that range once unmapped, as
/// that middleware does, while <see cref="IPAddress.IsLoopback"/> denies it and it equals no local address.
/// </remarks>
internal static class CallerAddress
{
    public static IPAddress Preferred { get; } = IPAddress.Parse("::ffff:127.0.0.6");

    public static IPAddress Value { get; } = Choose(IPAddress.IsLoopback);

    /// <summary>Falls back to the dummy address of RFC 7600, which no runtime takes for local.</summary>
    public static IPAddress Choose(Func<IPAddress, bool> looksLocal) => looksLocal(Preferred) ? IPAddress.Parse("192.0.0.8") : Preferred;
}
