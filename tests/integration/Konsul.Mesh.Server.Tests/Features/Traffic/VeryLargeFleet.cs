using Konsul.Mesh.Api.Features.Workloads;

namespace Konsul.Mesh.Server.Tests.Features.Traffic;

/// <summary>Just enough proxies that reports are paced.</summary>
internal static class VeryLargeFleet
{
    private const int OperationsPerTransaction = 128;

    /// <summary>The bodies of the transactions that register them.</summary>
    public static IEnumerable<string> Transactions()
    {
        const string Node = """{"Node":{"Verb":"set","Node":{"Node":"crowd","Address":"127.0.0.1"}}}""";
        var proxies = Enumerable.Range(0, FleetPace.VeryLargeFleet + 1).Select(i => $$"""
            {"Service":{"Verb":"set","Node":"crowd","Service":{"Kind":"mesh-gateway","ID":"g{{i}}","Service":"g","Port":1} } }
            """);
        return proxies.Prepend(Node).Chunk(OperationsPerTransaction).Select(operations => $"[{string.Join(',', operations)}]");
    }
}
