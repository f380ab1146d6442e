using System.Net;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;

namespace Konsul.Mesh.Server.Configuration;

/// <summary>
/// Keeps a server's APIs on loopback unless ACLs deny by default, because any client of an API could otherwise get every service's key.
/// The ports for metrics, Raft and other datacenters' servers are exempt: they hold no secret or authenticate every peer.
/// </summary>
internal static class Exposure
{
    public const string InsecureOption = "insecure-no-acl";

    private const string Loopback = "127.0.0.1";
    private const string Wildcard = "0.0.0.0";

    public static OptionSpec Option { get; } = OptionSpec.Flag(
        InsecureOption, "Serve other hosts although ACLs are off or allow by default. Whoever reaches the server then controls the mesh");

    /// <summary>Where an API listens if its option is not set.</summary>
    public static string DefaultApiHost(OptionValues values) => MayServeOthers(values) && !values.Flag("dev") ? Wildcard : Loopback;

    /// <summary>Without a join token, no server on another host could be admitted.</summary>
    public static string DefaultRaftHost(OptionValues values) =>
        values.TextOrNull("join-token") is not null && !values.Flag("dev") ? Wildcard : Loopback;

    /// <exception cref="StartupException">Usage (64): another host or another local user could take over the mesh.</exception>
    public static void Check(OptionValues values)
    {
        if (!MayServeOthers(values) && RemoteListeners(values).FirstOrDefault() is { } listener)
        {
            var (cause, remedy) = values.Flag("acl-enabled")
                ? ("ACLs allow by default", "set --acl-default-policy deny")
                : ("ACLs are off", "set --acl-enabled");
            throw new StartupException(
                ExitCode.Usage,
                $"{listener} would give other hosts every service's private key, because {cause}. "
                + $"Write a secure configuration with \"konsulctl init cluster\", {remedy}, or accept that with --{InsecureOption}");
        }

        if (values.Flag("acl-enabled") && values.List("retry-join").Count > 0 && values.TextOrNull("join-token") is null)
        {
            throw new StartupException(
                ExitCode.Usage, "--retry-join with --acl-enabled requires --join-token, because a server that joins receives every token");
        }
    }

    /// <summary>The addresses at which another host needs no client certificate to use an API.</summary>
    public static IEnumerable<(string Name, IPEndPoint EndPoint)> RemoteApis(ServerSettings settings) =>
        ApisWithoutClientVerification(settings).Where(api => !IPAddress.IsLoopback(api.EndPoint.Address));

    private static bool MayServeOthers(OptionValues values) =>
        values.Flag(InsecureOption) || (values.Flag("acl-enabled") && values.Text("acl-default-policy") == "deny");

    /// <summary>The options that name an address other than loopback, each with its value.</summary>
    private static IEnumerable<string> RemoteListeners(OptionValues values)
    {
        List<string> options = ["http-addr", "grpc-addr", "etcd-addr"];
        if (!values.Flag("tls-verify-incoming"))
        {
            options.Add("https-addr");
        }

        if (values.Text("dns-enabled") == "true")
        {
            options.Add("dns-addr");
        }

        foreach (var option in options)
        {
            if (values.HostPortOrNull(option) is { } address && !IPAddress.IsLoopback(address.ToEndPoint().Address))
            {
                yield return $"--{option} {address}";
            }
        }

        foreach (var also in values.List("http-also").Select(HttpSocket.Parse).OfType<IPEndPoint>())
        {
            if (!IPAddress.IsLoopback(also.Address))
            {
                yield return $"--http-also {also}";
            }
        }
    }

    private static IEnumerable<(string Name, IPEndPoint EndPoint)> ApisWithoutClientVerification(ServerSettings settings)
    {
        if (settings.HttpEnabled)
        {
            yield return ("HTTP", settings.Http.ToEndPoint());
        }

        foreach (var also in settings.HttpAlso.OfType<IPEndPoint>())
        {
            yield return ("HTTP", also);
        }

        if (settings.Https is { ClientCaPath: null } https)
        {
            yield return ("HTTPS", https.Address.ToEndPoint());
        }

        yield return ("gRPC", settings.Grpc.ToEndPoint());
        if (settings.EtcdAddress is { } etcd)
        {
            yield return ("etcd", etcd.ToEndPoint());
        }
    }
}
