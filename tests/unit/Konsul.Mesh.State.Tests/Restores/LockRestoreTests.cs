using System.Text;
using Konsul.Mesh.Model.Sessions;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Deadlines;
using Konsul.Mesh.State.Kv;
using Konsul.Mesh.State.Sessions;

namespace Konsul.Mesh.State.Tests.Restores;

public sealed class LockRestoreTests
{
    private StoreFixture _mesh = RestoreScene.NewMesh();

    [Fact]
    public void Restore_LockTakenWhileStaging_StaysWithItsHolder()
    {
        Lock("k", "old");
        var snapshot = _mesh.Save();
        _mesh.Do(new KvUnlock { Key = "k", Session = "old" });
        var fence = 0UL;

        _mesh.Restore(snapshot, () => fence = Lock("k", "new"));

        var entry = _mesh.View.Kv.Get("k")!;
        Assert.Equal(("new", 2UL, fence), (entry.Session, entry.LockIndex, entry.ModifyIndex));
        Assert.False(_mesh.Do(new KvLock { Key = "k", Session = "old" }).CasHeld);
        _mesh.Do(new RenewSession { Key = "new" });
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Restore_LockReleasedSince_CountsOn(bool isInSnapshot)
    {
        if (isInSnapshot)
            _mesh.Set("k", "saved");
        var snapshot = _mesh.Save();
        Lock("k", "a");
        _mesh.Do(new DestroySession { Key = "a" });

        _mesh.Restore(snapshot);

        Assert.Equal(isInSnapshot ? "saved" : "a", Encoding.UTF8.GetString(_mesh.View.Kv.Get("k")!.Value.Span));
        Lock("k", "b");
        Assert.Equal(2UL, _mesh.View.Kv.Get("k")!.LockIndex);
    }

    [Fact]
    public void Restore_SessionsThatEnded_StayAwayWithTheirLeasedKeys_AndTheLockDelayRunsOn()
    {
        Lock("lock", "a", delay: TimeSpan.FromSeconds(5));
        Lock("leased", "b", SessionBehavior.Delete);
        var snapshot = _mesh.Save();
        _mesh.Do(new DestroySession { Key = "a" });
        _mesh.Do(new DestroySession { Key = "b" });

        _mesh.Restore(snapshot);

        Assert.Equal(0, _mesh.View.Sessions.Count);
        Assert.Equal([("lock", "")], _mesh.View.Kv.List("").Select(entry => (entry.Key, entry.Session)));
        Assert.Equal([(DeadlineKind.LockDelay, "lock")], _mesh.View.Deadlines.Select(deadline => (deadline.Kind, deadline.Key)));
    }

    [Fact]
    public void Restore_PlainKeys_AreTheSnapshots_AndNoIndexFalls()
    {
        _mesh.Set("a/changed", "old");
        _mesh.Set("b/deleted", "old");
        var same = _mesh.Set("c/same", "old").Index;
        var snapshot = _mesh.Save();
        var changed = _mesh.Set("a/changed", "new").Index;
        _mesh.Do(new KvDelete { Key = "b/deleted" });
        var added = _mesh.Do(new KvSet { Key = "c/added", Ttl = TimeSpan.FromMinutes(1) }).Index;

        _mesh.Restore(snapshot);

        var kv = _mesh.View.Kv;
        Assert.Equal(["a/changed", "b/deleted", "c/same"], kv.Keys(""));
        Assert.All(kv.List(""), entry => Assert.Equal("old", Encoding.UTF8.GetString(entry.Value.Span)));
        Assert.Equal(same, kv.EntryIndex("c/same"));
        Assert.True(kv.EntryIndex("a/changed") > changed && kv.EntryIndex("b/deleted") > added && kv.PrefixIndex("c/") > added);
        Assert.Empty(_mesh.View.Deadlines);
    }

    [Fact]
    public void Restore_OntoANewCluster_ReturnsOnlyTheLocksThatNobodyTookThere()
    {
        Lock("free", "old");
        Lock("taken", "old");
        var snapshot = _mesh.Save();
        _mesh = RestoreScene.NewMesh(2);
        Lock("taken", "new", delay: TimeSpan.FromSeconds(5));

        _mesh.Restore(snapshot);

        Assert.Equal([("free", "old", 1UL), ("taken", "", 1UL)], _mesh.View.Kv.List("").Select(e => (e.Key, e.Session, e.LockIndex)));
        Assert.False(_mesh.Do(new KvLock { Key = "taken", Session = "old" }).CasHeld);
    }

    [Fact]
    public void Restore_RandomLocksAndSnapshots_ChangeNoHolderAndLowerNoToken()
    {
        var random = new Random(1);
        List<byte[]> snapshots = [_mesh.Save()];
        for (var step = 0; step < 2000; step++)
        {
            var (key, session) = ($"k{random.Next(6)}", $"s{random.Next(4)}");
            Action[] actions =
            [
                () => Lock(key, session, session == "s0" ? SessionBehavior.Delete : SessionBehavior.Release),
                () => _mesh.Do(new KvUnlock { Key = key, Session = session }),
                () => _mesh.Do(new DestroySession { Key = session }),
                () => _mesh.Do(new KvDelete { Key = key }),
                () => _mesh.Set(key, $"{step}"),
                () => snapshots.Add(_mesh.Save()),
                () => AssertSafeRestore(snapshots[random.Next(snapshots.Count)]),
            ];
            actions[random.Next(actions.Length)]();
        }
    }

    private void AssertSafeRestore(byte[] snapshot)
    {
        var before = _mesh.View.Kv;
        _mesh.Restore(snapshot);
        var after = _mesh.View.Kv;
        Assert.All(after.List(""), entry => Assert.Equal(before.Get(entry.Key)?.Session ?? "", entry.Session));
        foreach (var old in before.List("").Where(entry => entry.LockIndex > 0))
            Assert.True(after.Get(old.Key) is { } now && now.LockIndex >= old.LockIndex && now.ModifyIndex >= old.ModifyIndex);
    }

    private ulong Lock(string key, string id, SessionBehavior behavior = SessionBehavior.Release, TimeSpan delay = default)
    {
        _mesh.Do(new Register { Node = StoreFixture.NodeOf(id) });
        var session = new Session { Id = id, Node = id, Behavior = behavior, LockDelay = delay, Ttl = TimeSpan.FromSeconds(10) };
        if (_mesh.View.Sessions.Get("", id) is null)
            _mesh.Do(new CreateSession { Session = session });
        return _mesh.Do(new KvLock { Key = key, Session = id, Value = Encoding.UTF8.GetBytes(id) }).Index;
    }
}
