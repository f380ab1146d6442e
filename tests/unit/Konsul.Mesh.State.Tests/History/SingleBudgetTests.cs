using System.Collections.Immutable;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.State.ConfigEntries;

namespace Konsul.Mesh.State.Tests.History;

public sealed class SingleBudgetTests
{
    /// <summary>As commit 86b630d1 computes it for the same commands.</summary>
    private const string ReleasedDigest = "6e59fec8ac4a8d93012a963ae8f08545";

    [Fact]
    public void Apply_EvictionsWithoutBudgets_GiveTheDigestOfTheThirdRelease()
    {
        var store = new StateStore();
        foreach (var command in Enumerable.Range(0, 400).Select(CommandAt))
            store.Apply(store.View.Index + 1, CommandCodec.Encode(command));

        Assert.Equal(ReleasedDigest, $"{StateDigest.Of(store.View):x32}");
    }

    /// <summary>Small and large entries in three namespaces, deletions, and writes that record nothing.</summary>
    private static ConfigCommand CommandAt(int i)
    {
        var name = i % 4 == 0 ? "busy" : $"{(i % 3) switch { 0 => "", 1 => "a/", _ => "b/" }}s{i % 7}";
        var stamp = i % 11 == 0 ? null : new RevisionStamp($"token-{i % 2}", $"release-{i / 10}");
        if (i % 13 == 0)
            return new DeleteConfigEntry { Kind = ServiceDefaults.KindWord, Name = name, Stamp = stamp };

        var meta = ImmutableSortedDictionary<string, string>.Empty.Add("v", $"{i}".PadRight(i % 5 < 2 && i % 4 != 0 ? 250_000 : 0, 'x'));
        return new SetConfigEntry { Entry = new ServiceDefaults { Name = name, Meta = meta }, Stamp = stamp };
    }
}
