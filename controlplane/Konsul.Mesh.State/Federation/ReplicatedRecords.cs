using System.Text;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.State.Acl;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.State.Federation;

/// <summary>
/// The records that secondary datacenters replicate from the primary: config entries, intentions, policies, roles and global tokens. Each
/// is represented by the command that writes it.
/// </summary>
public static class ReplicatedRecords
{
    /// <summary>The topics that cover all replicated records.</summary>
    public static IReadOnlyList<Topic> Topics { get; } = [Topic.Acl, .. ConfigEntryReader.Kinds.Select(Topic.ConfigEntries)];

    /// <summary>The index of the last change to any replicated record.</summary>
    public static ulong Index(StateView view) => Math.Max(view.Acl.Index, ConfigEntryReader.Kinds.Max(view.Config.IndexOf));

    public static IEnumerable<Command> Of(StateView view) =>
    [
        .. ConfigEntryReader.Kinds.SelectMany(view.Config.OfKind).Select(Write),
        .. view.Acl.Tables.Policies.Select(p => new SetAcl<AclPolicy> { Record = Plain(p.Value) }),
        .. view.Acl.Roles.Select(r => new SetAcl<AclRole> { Record = Plain(r) }),
        .. view.Acl.Tables.Tokens.Select(t => t.Value).Where(t => !t.Local && t.AuthMethod.Length == 0).Select(t => new SetAcl<AclToken> { Record = Plain(t) }),
    ];

    /// <summary>Whether the command creates or updates a replicated record.</summary>
    public static bool IsWrittenBy(Command command) => command is SetConfigEntry or UpsertIntention or SetAcl<AclPolicy> or SetAcl<AclRole>
        or SetAcl<AclToken> { Record: { Local: false, AuthMethod: "" } };

    /// <summary>Whether a secondary needs the feature to replicate this state.</summary>
    public static bool Use(StateView view, string feature) => Of(view).Any(record => record.RequiredFeature() == feature);

    /// <summary>
    /// The commands that make the local records match the primary's. Unordered: one is rejected until its dependencies exist.
    /// </summary>
    /// <param name="own">The local state.</param>
    /// <param name="there">All of the primary's records.</param>
    /// <param name="now">The timestamp for new records.</param>
    /// <exception cref="MalformedCommandException">The input includes a command that is not a replicated record.</exception>
    public static IReadOnlyList<Command> Difference(StateView own, IEnumerable<Command> there, DateTimeOffset now)
    {
        var known = Of(own).ToDictionary(Removal, Form);
        var changes = new List<Command>();
        foreach (var command in there)
        {
            var isNew = !known.Remove(Removal(command), out var form);
            if (isNew || form != Form(command))
            {
                changes.Add(command switch
                {
                    SetConfigEntry c => c with { At = now, Cas = null },
                    SetAcl<AclPolicy> c => c with { IsNew = isNew },
                    SetAcl<AclRole> c => c with { IsNew = isNew },
                    SetAcl<AclToken> c => c with { IsNew = isNew },
                    _ => command,
                });
            }
        }

        return [.. changes, .. known.Keys];
    }

    /// <summary>Timestamps and precedence are derived. New intentions get fresh IDs; existing ones keep theirs.</summary>
    private static SetConfigEntry Write(ConfigEntry entry)
    {
        entry = entry with { CreateIndex = 0, ModifyIndex = 0 };
        return entry is not ServiceIntentions intentions ? new SetConfigEntry { Entry = entry } : new SetConfigEntry
        {
            Entry = intentions with
            {
                Sources = [.. intentions.Sources.Select(s => s with { LegacyId = "", Precedence = 0, LegacyCreateTime = null, LegacyUpdateTime = null })],
            },
            Ids = [.. intentions.Sources.Select(s => s.LegacyId)],
        };
    }

    private static T Plain<T>(T record)
        where T : AclRecord => (T)((AclRecord)record with { CreateIndex = 0, ModifyIndex = 0 });

    /// <summary>The command that deletes this record. Also serves as the record's key.</summary>
    private static Command Removal(Command command) => command switch
    {
        SetConfigEntry c => new DeleteConfigEntry { Kind = c.Entry.Kind, Name = c.Entry.Name },
        SetAcl<AclPolicy> c => new DeleteAcl { Kind = AclKind.Policy, Id = c.Record.Id },
        SetAcl<AclRole> c => new DeleteAcl { Kind = AclKind.Role, Id = c.Record.Id },
        SetAcl<AclToken> c => new DeleteAcl { Kind = AclKind.Token, Id = c.Record.Id },
        _ => throw new MalformedCommandException($"{command.GetType().Name} is not replicated between datacenters."),
    };

    private static string Form(Command command) => Encoding.UTF8.GetString(CommandCodec.Encode(command is SetConfigEntry c ? c with { Ids = [], At = default } : command));
}
