using System.Collections.Immutable;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.History;

namespace Konsul.Mesh.State.Tests.History;

public sealed class HistoryBudgetTests
{
    private const int Large = 500_000;

    private readonly StoreFixture _store = new();
    private int _version;

    private ConfigHistory History => _store.View.History;

    [Theory]
    [InlineData(true, 2)]
    [InlineData(false, 0)]
    public void Write_OneTokenFillsTheHistory_CostsOthersNothingOnceBudgetsAreUsed(bool usesBudgets, int kept)
    {
        ConfigEntry[] others = [new ProxyDefaults { Name = "global" }, new MeshConfig { Name = "mesh" }, Defaults("neighbor")];
        foreach (var entry in others.Concat(others))
            _store.Do(Write(entry, "operator") with { UsesBudgets = usesBudgets });

        for (var i = 0; i < 40; i++)
            _store.Do(Write(Defaults($"loud-{i}"), "loud", Large) with { UsesBudgets = usesBudgets });

        Assert.All(others, entry => Assert.Equal(kept, History.Recorded(entry.Kind, entry.Name).Count));
        Assert.InRange(BytesOf("loud"), HistoryBudgets.TokenBytes / 2, HistoryBudgets.TokenBytes);
    }

    [Fact]
    public void Write_ManyTokensAndNames_StaysBounded_AndTheLargestPay()
    {
        _store.Do(Write(new ProxyDefaults { Name = "global" }, "operator", Large));
        _store.Do(Write(Defaults("shop/neighbor"), "neighbor", Large));
        for (var i = 0; i < 20; i++)
            _store.Do(Write(Defaults($"bank/s{i}"), "bank", Large));
        var before = (BytesOf("operator"), BytesOf("neighbor"), BytesOf("bank"));

        for (var i = 0; i < 90; i++)
            _store.Do(Write(Defaults($"shop/loud-{i}"), $"loud-{i % 15}", Large));

        Assert.Equal(before, (BytesOf("operator"), BytesOf("neighbor"), BytesOf("bank")));
        Assert.InRange(History.All.Sum(r => r.Bytes), HistoryBudgets.AllTokensBytes / 4 * 3, HistoryBudgets.AllTokensBytes);
    }

    [Fact]
    public void Write_OneTokenForManyNamespaces_TheLargestPays_AndARestoredServerAgrees()
    {
        _store.Do(Write(Defaults("quiet/api"), "controller"));
        for (var i = 0; i < 36; i++)
            _store.Do(Write(Defaults($"loud/s{i}"), "controller", Large));
        using var snapshot = new MemoryStream();
        StateStore.WriteSnapshot(_store.View, snapshot);
        var restored = new StateStore();
        restored.Restore(new MemoryStream(snapshot.ToArray()));

        // A lagging proposer leaves the flag out.
        for (var i = 0; i < 8; i++)
        {
            var write = Write(Defaults($"loud/s{i}"), "controller", Large) with { UsesBudgets = i % 2 == 0 };
            _store.Do(write);
            restored.Apply(_store.Index, CommandCodec.Encode(write));
        }

        Assert.Single(History.Recorded(ServiceDefaults.KindWord, "quiet/api"));
        Assert.Equal(StateDigest.Of(_store.View), StateDigest.Of(restored.View));
        Assert.Equal(History.Usage.Values, restored.View.History.Usage.Values);
    }

    [Fact]
    public void Write_AfterAllRevisionsWereDropped_UsesNoNumberAgain()
    {
        string[] names = ["live", "deleted"];
        for (var i = 0; i < 6; i++)
            _store.Do(Write(Provider(names[i % 2]), "operator"));
        _store.Do(new DeleteConfigEntry { Kind = JwtProvider.KindWord, Name = "deleted", Stamp = new("operator"), UsesBudgets = true });
        for (var i = 0; i < 10; i++)
            _store.Do(Write(Provider($"large-{i}"), "operator", Large));
        Assert.DoesNotContain(History.All, revision => names.Contains(revision.Name));

        foreach (var name in names)
            _store.Do(Write(Provider(name), "operator"));

        Assert.Equal([(4, false), (5, false)], NumbersOf("live"));
        Assert.Equal([(5, true)], NumbersOf("deleted"));

        IEnumerable<(long, bool)> NumbersOf(string name) =>
            History.Recorded(JwtProvider.KindWord, name).Select(revision => (revision.Number, revision.IsLateCreation));
    }

    [Fact]
    public void Write_BeyondABudget_KeepsTheOldRevisionThatARecentWriteReplaced()
    {
        _store.Do(Write(Provider("stable"), "operator"));
        for (var i = 0; i < 10; i++)
            _store.Do(Write(Provider(i == 7 ? "stable" : $"large-{i}"), "operator", Large));

        Assert.Empty(History.Recorded(JwtProvider.KindWord, "large-0"));
        Assert.Equal([1, 2], History.Recorded(JwtProvider.KindWord, "stable").Select(revision => revision.Number));
    }

    [Fact]
    public void Write_AnEntryLosesItsRevisionOfARelease_MarksOnlyThatTokensRelease()
    {
        foreach (var (name, actor) in new[] { ("busy", "team"), ("calm", "team"), ("foreign", "other") })
            _store.Do(Write(Defaults(name), actor) with { Stamp = new(actor, "v2") });

        for (var i = 0; i < ConfigHistory.MaxRevisions; i++)
            _store.Do(Write(Defaults("busy"), "team"));

        Assert.Equal(["calm"], History.All.Where(revision => revision.IsReleaseIncomplete).Select(revision => revision.Name));
    }

    private static ServiceDefaults Defaults(string name) => new() { Name = name };

    private static JwtProvider Provider(string name) => new() { Name = name };

    private int BytesOf(string actor) => History.All.Where(revision => revision.Stamp.Actor == actor).Sum(revision => revision.Bytes);

    private SetConfigEntry Write(ConfigEntry entry, string actor, int size = 0) => new()
    {
        Entry = entry with { Meta = ImmutableSortedDictionary<string, string>.Empty.Add("v", $"{++_version}".PadRight(size, 'x')) },
        Stamp = new(actor),
        UsesBudgets = true,
    };
}
