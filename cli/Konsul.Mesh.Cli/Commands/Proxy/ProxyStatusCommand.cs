using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Proxies;
using Konsul.Mesh.Contracts.Routes;

namespace Konsul.Mesh.Cli.Commands.Proxy;

/// <summary>Lists connected proxies as SYNCED, STALE (awaiting an ACK) or NACKED (the last update of some type was rejected).</summary>
internal static class ProxyStatusCommand
{
    public static Command Create(CliEnvironment environment) =>
        new Command("status", "List connected proxies and their sync status").Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var response = await run.Api.GetAsync(ProxyRoutes.List.Path, run.Cancellation);

        // Each record is sorted together with its JSON, which keeps a newer server's fields for the output.
        var sorted = response.Read(MeshJson.Default.IReadOnlyListProxyConnection)
            .Zip(response.Array(), (proxy, json) => (Proxy: proxy, Json: json))
            .OrderBy(item => item.Proxy.ProxyId, StringComparer.Ordinal)
            .ToList();
        var proxies = sorted.ConvertAll(item => item.Proxy);
        return new CommandResult
        {
            Data = new JsonArray([.. sorted.Select(item => item.Json?.DeepClone())]),
            Table = TableView.Of(
                ["PROXY", "SERVICE", "NODE", "STATUS", "CONNECTED", "TYPES+", "LAST ERROR+", "TOKEN+", "ADMIN+"], proxies.Select(Row)),
            Names = [.. proxies.Select(proxy => proxy.ProxyId)],
        };
    }

    private static string[] Row(ProxyConnection proxy)
    {
        var since = proxy.ConnectedSince.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.FFFFFFF'Z'", CultureInfo.InvariantCulture);
        var progress = proxy.Resources.Select(type => $"{type.Type}={type.Acked}/{type.Sent}");
        var errors = proxy.Resources.Select(type => type.LastNackError).Where(error => error.Length > 0).Distinct(StringComparer.Ordinal);
        return
        [
            proxy.ProxyId, proxy.Service, proxy.Node, StatusOf(proxy), since, string.Join(' ', progress), string.Join("; ", errors),
            proxy.TokenAccessor, proxy.AdminAddress,
        ];
    }

    private static string StatusOf(ProxyConnection proxy)
    {
        if (proxy.Resources.Any(type => type.LastNackError.Length > 0))
            return "NACKED";
        return proxy.Resources.Any(type => type.Sent > type.Acked + type.Nacked) ? "STALE" : "SYNCED";
    }
}
