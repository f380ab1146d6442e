using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Commands.Ca;

namespace Konsul.Mesh.Cli.Commands.Init;

/// <summary>What a program needs to reach the servers that this command uses: their addresses, their roots and a new token.</summary>
/// <param name="Servers">Each as HOST:PORT.</param>
internal sealed record MeshAccess(IReadOnlyList<string> Servers, string Roots, string Token)
{
    private const string CatalogPolicy = "konsul-read-catalog";

    private const string CatalogRules = """
        node_prefix "" { policy = "read" }
        service_prefix "" { policy = "read" }
        namespace_prefix "" {
          service_prefix "" { policy = "read" }
        }
        """;

    /// <param name="services">The token may act as these, and read the services of their namespaces.</param>
    /// <param name="readsCatalog">Whether it may read the nodes and services of every namespace.</param>
    public static async Task<MeshAccess> CreateAsync(Invocation run, string description, IEnumerable<string> services, bool readsCatalog)
    {
        using var api = Connect(run);
        var roots = (await api.GetAsync(CaRootsCommand.Path, run.Cancellation)).Object();
        var request = new JsonObject
        {
            ["Description"] = description,
            ["ServiceIdentities"] = new JsonArray([.. services.Select(service => new JsonObject { ["ServiceName"] = service })]),
        };
        if (readsCatalog)
        {
            await EnsureCatalogPolicyAsync(api, run.Cancellation);
            request["Policies"] = new JsonArray(new JsonObject { ["Name"] = CatalogPolicy });
        }

        var token = (await api.PutAsync("/v1/acl/token", request, run.Cancellation)).Object();
        var servers = run.Settings.Addresses.Select(address => $"{address.Host}:{InitCommands.GrpcPort}");
        return new MeshAccess([.. servers], CaRootsCommand.PemOf(roots), token.Text("SecretID"));
    }

    /// <summary>Tokens and roots belong to no namespace.</summary>
    public static HttpApi Connect(Invocation run) => new(run.Settings.Addresses, run.Settings with { Namespace = null }, run.Environment);

    /// <returns>Null if the global options suit these commands.</returns>
    public static string? FindMistake(Settings settings)
    {
        if (settings.Namespace == "*")
            return "the files are for one namespace";
        return settings.Datacenter is null ? null : "the files name the servers in --address, so give those instead of --datacenter";
    }

    private static async Task EnsureCatalogPolicyAsync(HttpApi api, CancellationToken cancellation)
    {
        if ((await api.GetAsync($"/v1/acl/policy/name/{CatalogPolicy}", cancellation)).IsFound)
            return;
        var policy = new JsonObject { ["Name"] = CatalogPolicy, ["Description"] = "Read all nodes and services", ["Rules"] = CatalogRules };
        await api.PutAsync("/v1/acl/policy", policy, cancellation);
    }
}
