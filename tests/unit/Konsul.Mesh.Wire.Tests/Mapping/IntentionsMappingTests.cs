using Google.Protobuf;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Wire.Mapping;

namespace Konsul.Mesh.Wire.Tests.Mapping;

public sealed class IntentionsMappingTests
{
    private static readonly string[] Sources = ["web", "*", "prod/web", "prod/*", "*/*"];
    private static readonly string[] Destinations = ["api", "*", "*/*"];

    [Fact]
    public void RoundTrip_AnyThreeIntentions_DecideByPrecedenceInEitherList()
    {
        var all = Sources.SelectMany(_ => Destinations, (source, destination) => new Intention
        {
            Id = $"{source} {destination}",
            SourceName = source,
            DestinationName = destination,
            Action = IntentionAction.Allow,
        }).ToList();
        var sets = from a in Enumerable.Range(0, all.Count)
                   from b in Enumerable.Range(0, a + 1)
                   from c in Enumerable.Range(0, b + 1)
                   select new[] { all[a], all[b], all[c] }.Distinct().ToList();
        foreach (var set in sets)
        {
            var wire = IntentionsMapping.ToWire(set, defaultAllow: false);
            AssertDecides(wire, set, "web", "shop", "prod/web", "prod/shop", "staging/web");

            // The form that 0.5.0 servers send, and that caches hold.
            wire.NamespacedIntentions.AddRange(wire.Intentions_);
            wire.Intentions_.Clear();
            AssertDecides(wire, set, "web", "shop", "prod/web", "prod/shop", "staging/web");
        }
    }

    private static void AssertDecides(V1.Intentions wire, List<Intention> intentions, params string[] callers)
    {
        Assert.Null(IntentionsMapping.TryRead("api", wire.ToByteString(), out var read));
        foreach (var caller in callers)
        {
            var decisive = intentions.Where(i => i.Matches(caller, "api")).MaxBy(i => i.Precedence);
            Assert.Equal(decisive?.Id ?? "", read!.Policy.Decide(caller).IntentionId);
        }
    }
}
