using System.Collections.Immutable;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.History;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.State.Tests.History;

public sealed class ConfigHistoryTests
{
    private const string Kind = ServiceDefaults.KindWord;

    private readonly StoreFixture _store = new();

    [Fact]
    public void Apply_OnlyStampedChanges_AreRecorded_WithWhatTheyReplace()
    {
        _store.Do(Write("api", "a") with { Stamp = null });
        Assert.Empty(_store.View.History.All);

        _store.Do(Write("api", "b"));
        _store.Do(Write("api", "b"));
        _store.Do(Write("api", "lost") with { Cas = 1 });
        _store.Do(new DeleteConfigEntry { Kind = Kind, Name = "api", Stamp = new("me") });
        _store.Do(Write("api", "c"));

        Assert.Equal(
            ["1 a ", "2 b me", "3  me", "4 c me"], _store.View.History.All.Select(r => $"{r.Number} {r.Entry?.Meta["v"]} {r.Stamp.Actor}"));
    }

    [Fact]
    public void Apply_IntentionMovesToAnotherDestination_RecordsBoth()
    {
        foreach (var destination in new[] { "api", "db" })
            _store.Do(new UpsertIntention { Intention = StoreFixture.IntentionOf("web", destination, id: "i"), Stamp = new() });

        Assert.Equal([("api", true), ("api", false), ("db", true)], _store.View.History.All.Select(r => (r.Name, r.Entry is not null)));
    }

    [Fact]
    public void Apply_ManyRevisions_KeepsTheNewest()
    {
        for (var i = 1; i <= 20; i++)
            _store.Do(Write("api", $"{i}"));

        Assert.Equal(Enumerable.Range(5, 16), _store.View.History.All.Select(r => (int)r.Number));
    }

    [Fact]
    public void Apply_OneTenantFillsTheHistory_OthersKeepTheirs_AndARestoredServerAgrees()
    {
        _store.Do(Write("quiet/api", "a"));
        var restored = new StateStore();
        for (var i = 0; i < 600; i++)
        {
            var write = Write($"loud/s{i}", "");
            var meta = Enumerable.Range(0, 60).ToImmutableSortedDictionary(key => $"k{key}", _ => new string('x', 500));
            _store.Do(write = write with { Entry = write.Entry with { Meta = meta } });
            if (i > 500)
            {
                restored.Apply(_store.Index, CommandCodec.Encode(write));
            }
            else if (i == 500)
            {
                using var snapshot = new MemoryStream();
                StateStore.WriteSnapshot(_store.View, snapshot);
                restored.Restore(new MemoryStream(snapshot.ToArray()));
            }
        }

        var names = _store.View.History.All.Select(r => r.Name).ToList();
        Assert.InRange(_store.View.History.All.Sum(r => r.Bytes), SingleBudget.MaxBytes / 2, SingleBudget.MaxBytes);
        Assert.Equal([true, false, true], new[] { "quiet/api", "loud/s0", "loud/s599" }.Select(names.Contains));
        Assert.Equal(StateDigest.Of(_store.View), StateDigest.Of(restored.View));
    }

    [Fact]
    public void SetRollout_EntryEditedAfterTheDecision_RestoresNothing()
    {
        var rollout = new Rollout { Id = "r", Stamp = new(), Entries = [new(Kind, "api", 0, null), new(Kind, "db", 0, null)] };
        _store.Do(new SetRollout { Rollout = rollout, Changes = new([Write("api", "a"), Write("db", "a")], []) });
        var revert = new SetRollout
        {
            Rollout = _store.View.Rollouts.Find("r")! with { Status = RolloutStatus.Reverted },
            Changes = new([], [new() { Kind = Kind, Name = "api" }, new() { Kind = Kind, Name = "db" }]),
        };
        _store.Do(Write("db", "later"));

        Assert.Equal(ApplyFailure.Conflict, _store.Try(revert).Failure);
        Assert.Equal(["a", "later"], _store.View.Config.OfKind(Kind).Select(e => e.Meta["v"]));
    }

    [Theory]
    [InlineData(RolloutStatus.Running, "0")]
    [InlineData(RolloutStatus.Passed, "39")]
    public void SetRollout_Many_AreLimitedPerNamespace(RolloutStatus status, string kept)
    {
        foreach (var (id, name) in Enumerable.Range(0, 40).Select(i => ($"{i}", $"loud/s{i}")).Prepend(("q", "quiet/api")))
            _store.Try(
                new SetRollout { Rollout = new() { Id = id, Stamp = new(), Status = status, Entries = [new(Kind, name, 0, null)] } });

        Assert.Equal(RolloutTable.MaxPerNamespace + 1, _store.View.Rollouts.All.Count());
        Assert.All([kept, "q"], id => Assert.NotNull(_store.View.Rollouts.Find(id)));
    }

    private static SetConfigEntry Write(string name, string version) => new()
    {
        Entry = new ServiceDefaults { Name = name, Meta = ImmutableSortedDictionary<string, string>.Empty.Add("v", version) },
        Stamp = new("me"),
    };
}
