using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.State.Acl;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.Peerings;
using Konsul.Mesh.State.Rollouts;
using Konsul.Mesh.State.Sessions;

namespace Konsul.Mesh.Server.Features.Audit;

/// <summary>Names what a command changed, where its permission checks do not. Keys are named by their checks.</summary>
internal static class CommandResources
{
    public static IEnumerable<string> Of(Command command) => command switch
    {
        Batch c => c.Commands.SelectMany(Of),
        BootstrapAcl c => [$"token:{c.Token.Id}"],
        SetAcl<AclToken> { Record.AuthMethod.Length: > 0 } c => [$"token:{c.Record.Id}", $"auth-method:{c.Record.AuthMethod}"],
        SetAcl<AclToken> c => [$"token:{c.Record.Id}"],
        SetAcl<AclPolicy> c => [$"policy:{c.Record.Id}", $"policy-name:{c.Record.Name}"],
        SetAcl<AclRole> c => [$"role:{c.Record.Id}", $"role-name:{c.Record.Name}"],
        SetAcl<AclAuthMethod> c => [$"auth-method:{c.Record.Id}"],
        SetAcl<AclBindingRule> c => [$"binding-rule:{c.Record.Id}", $"auth-method:{c.Record.AuthMethod}"],
        DeleteAcl c => [$"{KindOf(c.Kind)}:{c.Id}"],
        SetPeering c => [$"peering:{c.Peering.Name}"],
        DeletePeering c => [$"peering:{c.Name}"],
        SetRollout c => [$"rollout:{c.Rollout.Id}", .. c.Rollout.Entries.Select(entry => $"config:{entry}")],
        ApplyConfigSet c => c.Changes.Targets().Select(target => $"config:{target.Kind}/{target.Name}"),
        SetConfigEntry c => [$"config:{c.Entry.Kind}/{c.Entry.Name}"],
        DeleteConfigEntry c => [$"config:{c.Kind}/{c.Name}"],
        UpsertIntention c => [$"intention:{c.Intention.SourceName} => {c.Intention.DestinationName}"],
        DeleteIntention { Id.Length: 0 } c => [$"intention:{c.SourceName} => {c.DestinationName}"],
        Register c => Entries(c.Node.Name, c.Services.Select(s => s.Id), c.Checks.Select(k => k.CheckId)),
        Deregister c => Entries(c.Node, c.ServiceIds, c.CheckIds),
        UpdateChecks c => c.Updates.Select(u => $"check:{u.CheckId}"),
        CreateSession c => [$"session-id:{c.Session.Id}"],
        DestroySession c => [$"session-id:{NamespacedKey.Split(c.Key).Name}"],
        _ => [],
    };

    private static IEnumerable<string> Entries(string node, IEnumerable<string> services, IEnumerable<string> checks) =>
        [$"node:{node}", .. services.Select(id => $"instance:{id}"), .. checks.Select(id => $"check:{id}")];

    private static string KindOf(AclKind kind) => kind switch
    {
        AclKind.AuthMethod => "auth-method",
        AclKind.BindingRule => "binding-rule",
        _ => kind.ToString().ToLowerInvariant(),
    };
}
