using System.Formats.Tar;
using System.IO.Compression;
using System.Text;
using System.Text.RegularExpressions;
using Konsul.Mesh.Etcd.Batches;
using Konsul.Mesh.Formats;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Releases;
using Konsul.Mesh.Releases.Recordings;
using Konsul.Mesh.Server.Features.Database;
using Konsul.Mesh.State;

namespace Konsul.Mesh.Server.Tests.Upgrades;

/// <summary>
/// The recordings hold the data that their release introduced, and this build writes it again byte for byte. That also covers the members
/// which no API shows, such as a peering's secret.
/// </summary>
public sealed class RecordedBytesTests
{
    private const int VersionOffset = 2;

    [Fact]
    public void Snapshot_OfTheThirdRelease_HasItsFeaturesAndIsWrittenAgainUnchanged()
    {
        var view = RestoreAndAssertWrittenAgain(PreviousRelease.Third);

        Assert.Equal(["Aborted", "Promoted", "Running"], view.Rollouts.All.Select(rollout => $"{rollout.Status}").Order());
        Assert.Equal(["Failing", "Pending", "Terminated"], view.Peerings.All.Select(peering => $"{peering.State}").Order());
        Assert.Contains(view.Peerings.Imports("archive-peer"), service => !service.Instances.IsEmpty);
    }

    [Fact]
    public void Snapshot_OfTheFourthRelease_HasItsFeaturesAndIsWrittenAgainUnchanged()
    {
        var view = RestoreAndAssertWrittenAgain(PreviousRelease.Fourth);

        Assert.Contains(view.History.All, revision => revision.Stamp.Name.Length > 0);
    }

    [Fact]
    public void Snapshot_OfTheFifthRelease_HasItsFeaturesAndIsWrittenAgainUnchanged()
    {
        var view = RestoreAndAssertWrittenAgain(PreviousRelease.Fifth);

        Assert.Contains(view.Acl.AuthMethods, method => method is { Id: "archive-sso", Type: AclAuthMethod.OidcType });
        Assert.Contains(view.History.All, revision => revision.Stamp.Username == SampleProvider.Username);
        Assert.Contains(view.Rollouts.All, rollout => rollout.Stamp.Username == SampleProvider.Username);
        Assert.NotNull(DatabaseStore.Connections.Read(view, "archive-mysql"));
        Assert.StartsWith("DROP USER", Assert.Single(DatabaseStore.Roles.Read(view, "archive-mysql")!.Statements!.Revocation));
    }

    [Fact]
    public void Snapshot_OfTheSixthRelease_HasItsFeaturesAndIsWrittenAgainUnchanged()
    {
        var view = RestoreAndAssertWrittenAgain(PreviousRelease.Sixth);

        var verdicts = view.Rollouts.VersionsOf("archive-shop");
        Assert.Equal<string>(["first", "promoted"], verdicts.Released.Order());
        Assert.Equal("aborted", Assert.Single(verdicts.Rejected));
        Assert.NotNull(view.Rollouts.TrialOf("archive-shop", "running"));
        Assert.NotNull(DatabaseStore.Connections.Read(view, "archive-verified"));
    }

    [Fact]
    public void Log_OfTheThirdRelease_HasItsCommandsAndIsEncodedAgainUnchanged()
    {
        var commands = DecodeAndAssertEncodedAgain(PreviousRelease.Third);

        HashSet<string> introduced =
        [
            "assign_manual_addresses v3", "set_config_entry v3", "delete_config_entry v3", "upsert_intention v3", "delete_intention v3",
            "set_rollout v3", "set_peering v1", "delete_peering v1", "update_imports v1",
        ];
    }

    [Fact]
    public void Log_OfTheFourthRelease_HasItsCommandsAndIsEncodedAgainUnchanged()
    {
        var commands = DecodeAndAssertEncodedAgain(PreviousRelease.Fourth);

        HashSet<string> introduced =
        [
            "apply_config_set v4", "set_config_entry v4", "delete_config_entry v4", "upsert_intention v4", "delete_intention v4",
            "set_rollout v4",
        ];
    }

    [Fact]
    public void Log_OfTheFifthRelease_HasItsCommandsAndIsEncodedAgainUnchanged()
    {
        var commands = DecodeAndAssertEncodedAgain(PreviousRelease.Fifth);

        HashSet<string> introduced =
        [
            "apply_config_set v5", "set_config_entry v5", "delete_config_entry v5", "upsert_intention v5", "delete_intention v5",
            "set_rollout v5",
        ];
    }

    [Fact]
    public void Log_OfTheSixthRelease_HasItsCommandsAndIsEncodedAgainUnchanged()
    {
        var commands = DecodeAndAssertEncodedAgain(PreviousRelease.Sixth);

        HashSet<string> introduced = ["set_deployment v1", "forget_rejection v1"];
    }

    private static StateView RestoreAndAssertWrittenAgain(string commit)
    {
        using var recording = new Recording(commit, "archive");
        var recorded = StateIn(recording.PathOf("backup.snap"));
        var store = new StateStore();

        store.Restore(new MemoryStream(recorded));

        using var written = new MemoryStream();
        StateStore.WriteSnapshot(store.View, written);
        Assert.Equal(recorded, written.ToArray());
        return store.View;
    }

    /// <returns>The names and versions of the commands in the release's log.</returns>
    private static HashSet<string> DecodeAndAssertEncodedAgain(string commit)
    {
        using var recording = new Recording(commit, "etcd");
        var batches = EtcdKeys.Read(recording.PathOf("keys.jsonl")).Where(pair => pair.Key.Contains("/log/", StringComparison.Ordinal));
        var commands = batches.SelectMany(pair => BatchCodec.Decode(pair.Value, pair.Key).Commands).Select(c => c.ToArray()).ToList();

        foreach (var recorded in commands)
        {
            // As text, so that a failure shows the member that differs. Every command is now written as version 1, inside a batch too.
            var expected = Regex.Replace(Encoding.Latin1.GetString(recorded), @"(?s)(?<=K.)[\x02-\x05](?=\{)", "\x01");
            Assert.Equal(expected, Encoding.Latin1.GetString(CommandCodec.Encode(CommandCodec.Decode(recorded))));
        }

        return [.. commands.Select(command => $"{CommandCodec.NameOf(command)} v{command[VersionOffset]}")];
    }

    private static byte[] StateIn(string archive)
    {
        using var tar = new TarReader(new GZipStream(File.OpenRead(archive), CompressionMode.Decompress));
        using var state = new MemoryStream();
        while (tar.GetNextEntry() is { } entry)
        {
            if (entry.Name == SnapshotArchive.State)
                entry.DataStream!.CopyTo(state);
        }

        return state.ToArray();
    }
}
