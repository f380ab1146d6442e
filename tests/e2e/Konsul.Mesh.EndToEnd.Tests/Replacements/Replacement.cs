namespace Konsul.Mesh.EndToEnd.Tests.Replacements;

/// <summary>One way to replace one part of a <see cref="ReplacedMesh"/>.</summary>
/// <param name="IsAbrupt">With SIGKILL instead of SIGTERM.</param>
internal sealed record Replacement(Role Role, string Datacenter, Successor Successor, bool IsAbrupt)
{
    /// <summary>The programs to replace; empty for the whole machine. Only for <see cref="Successor.InPlace"/>.</summary>
    public string[] Units { get; init; } = [];

    /// <summary>What FAULTS selects it by, such as <c>server-abrupt</c>.</summary>
    public string Kind => $"{Part}-{(IsAbrupt ? "abrupt" : "graceful")}";

    private string Part => Units switch
    {
        [] => $"{Role}".ToLowerInvariant(),
        [Machine.Agent] => "agent",
        _ => "sidecar",
    };

    /// <summary>Each kind once, with its datacenter and successor drawn at random, and shuffled.</summary>
    public static Replacement[] Draw(Random random)
    {
        Replacement[] deck = [.. DrawParts(random, isAbrupt: false), .. DrawParts(random, isAbrupt: true)];
        random.Shuffle(deck);
        return deck;
    }

    public override string ToString() => $"{Kind} in {Datacenter}, {Successor}";

    private static IEnumerable<Replacement> DrawParts(Random random, bool isAbrupt)
    {
        Successor[] ofProxies = [Successor.InPlace, Successor.StartedBefore, Successor.StartedAfter];
        yield return new(Role.Server, Datacenter(), random.GetItems(Enum.GetValues<Successor>(), 1)[0], isAbrupt);
        yield return new(Role.Instance, Datacenter(), OfProxy(), isAbrupt);
        yield return new(Role.Instance, Datacenter(), Successor.InPlace, isAbrupt) { Units = ["api", "db"] };
        yield return new(Role.Instance, Datacenter(), Successor.InPlace, isAbrupt) { Units = [Machine.Agent] };
        yield return new(Role.MeshGateway, "dc1", OfProxy(), isAbrupt);
        yield return new(Role.MeshGateway, "dc2", OfProxy(), isAbrupt);
        yield return new(Role.IngressGateway, "dc1", OfProxy(), isAbrupt);
        yield return new(Role.TerminatingGateway, "dc1", OfProxy(), isAbrupt);

        string Datacenter() => random.GetItems(ReplacedMesh.Datacenters, 1)[0];

        Successor OfProxy() => random.GetItems(ofProxies, 1)[0];
    }
}
