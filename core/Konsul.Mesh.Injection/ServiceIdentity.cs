using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Konsul.Mesh.Model;

namespace Konsul.Mesh.Injection;

/// <summary>Chooses a pod's service name. The server checks the same rule at login; failing here tells the user sooner.</summary>
public static partial class ServiceIdentity
{
    private const string DefaultAccount = "default";

    public static string AccountOf(JsonObject pod) =>
        FirstOf(pod.TextAt("spec", "serviceAccountName"), pod.TextAt("spec", "serviceAccount")) ?? DefaultAccount;

    internal static string Choose(JsonObject pod, InjectionContext context)
    {
        var accountName = AccountOf(pod);
        var account = context.ServiceAccounts.FirstOrDefault(a => a.TextAt("metadata", "name") == accountName);
        var requested = FirstOf(pod.Annotation(Annotations.ServiceName));

        // An account that the caller cannot see may have the annotation that permits the requested name.
        var owned = account is not null ? OwnedName(account) : accountName == DefaultAccount ? null : requested ?? accountName;
        if (owned is not null && requested is not null && requested != owned)
        {
            throw AnnotationValues.Invalid(
                Annotations.ServiceName,
                requested,
                $"conflicts with \"{owned}\", the identity of ServiceAccount {accountName}; move the annotation to the ServiceAccount");
        }

        var name = owned ?? requested ?? Derive(pod, context)
            ?? throw new InjectionException($"the pod has no name to derive a service name from; set {Annotations.ServiceName}");
        if (Names.CheckName(name) is { } reason)
            throw AnnotationValues.Invalid(Annotations.ServiceName, name, reason);
        if (owned is null && AccountThatOwns(name, context) is { } owner)
        {
            throw new InjectionException(
                $"service name \"{name}\" belongs to ServiceAccount {owner}; use that account, or set {Annotations.ServiceName}");
        }

        return name;
    }

    /// <summary>Skips the names of other accounts: a chart's test pods and hooks have its labels, but not its account.</summary>
    private static string? Derive(JsonObject pod, InjectionContext context)
    {
        var own = FirstOf(
            context.WorkloadName, OwnerName(pod), pod.TextAt("metadata", "name"),
            pod.TextAt("metadata", "generateName")?.TrimEnd('-', '.'));
        string?[] names = [pod.Label("app.kubernetes.io/name"), pod.Label("app"), own];
        return names.FirstOrDefault(name => !string.IsNullOrEmpty(name) && AccountThatOwns(name, context) is null)
            ?? (FirstOf([own, .. names]) is { } taken ? $"{taken}-{DefaultAccount}" : null);
    }

    private static string? AccountThatOwns(string name, InjectionContext context) =>
        context.ServiceAccounts.Where(a => OwnedName(a) == name || a.TextAt("metadata", "name") == name)
            .Select(a => a.TextAt("metadata", "name")).FirstOrDefault(other => other != DefaultAccount);

    /// <summary>Null for a default account without the annotation, whose pods choose their names.</summary>
    private static string? OwnedName(JsonObject account) => FirstOf(account.Annotation(Annotations.ServiceName))
        ?? (account.TextAt("metadata", "name") is var name and not DefaultAccount ? name : null);

    /// <summary>The Deployment or CronJob rather than its ReplicaSet or Job, whose name changes with each rollout or run.</summary>
    private static string? OwnerName(JsonObject pod)
    {
        var owner = pod.ObjectsAt("metadata", "ownerReferences").FirstOrDefault(o => o.TextAt("controller") == "true");
        var hash = $"-{pod.Label("pod-template-hash")}";
        return (owner.TextAt("kind"), owner.TextAt("name")) switch
        {
            ("ReplicaSet", { } name) when name.EndsWith(hash, StringComparison.Ordinal) => name[..^hash.Length],
            ("Job", { } name) => ScheduledTime().Replace(name, ""),
            var (_, name) => name,
        };
    }

    private static string? FirstOf(params string?[] values) => values.FirstOrDefault(value => !string.IsNullOrEmpty(value));

    [GeneratedRegex(@"-[0-9]{8}\z")]
    private static partial Regex ScheduledTime();
}
