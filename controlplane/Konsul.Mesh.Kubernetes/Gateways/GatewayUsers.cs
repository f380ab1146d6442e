using System.Runtime.CompilerServices;
using System.Text;
using k8s.Models;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Kubernetes.GatewayApi;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Kubernetes.Gateways;

/// <summary>Adds the htpasswd files of a Gateway's routes to the files that its pods mount, so that no hash reaches the servers.</summary>
internal sealed class GatewayUsers(GatewayState gateway, IObjectSource objects)
{
    /// <summary>About 1,800 users with bcrypt. One tenant must not use up the room that all of them share.</summary>
    private const int MaxBytesPerNamespace = 128 * 1024;

    /// <summary>That of a Secret's key.</summary>
    private const int MaxFileNameLength = 253;

    /// <summary>By the content of a key. Every pass asks for each rule's file.</summary>
    private static readonly ConditionalWeakTable<byte[], UsableLines> Parsed = [];

    /// <summary>Whether a Secret has not been read yet.</summary>
    public bool IsPending { get; private set; }

    /// <param name="ns">That of the route.</param>
    /// <returns>The route, in which a rule without its file fails every request, and the first problem.</returns>
    public (RouteSpec Route, Problem? Unresolved) Mount(string ns, RouteSpec route)
    {
        Problem? unresolved = null;
        List<RouteSpec.Rule> rules = [];
        foreach (var (index, rule) in route.Rules.Index())
        {
            var secret = rule.Filters.Edge?.BasicAuth is { } spec ? new UserSecret(ns, spec) : null;
            var (isMounted, reason) = secret is null ? (true, null) : Mount(secret);
            rules.Add(isMounted ? rule : new RouteSpec.Rule(rule.Matches, [], new(), new()));
            unresolved ??= reason is null ? null : new("InvalidBasicAuthSecret", $"spec.rules[{index}]: {secret} {reason}");
        }

        return (unresolved is null ? route : route with { Rules = rules }, unresolved);
    }

    /// <summary>A stored entry stays in force until it is replaced, which for a guarded change can take long.</summary>
    public void MountFor(AttachedRoute stored)
    {
        var paths = stored.Rules.Select(rule => rule.Edge?.BasicAuth?.UserFile).OfType<string>().Distinct();
        foreach (var secret in paths.Select(UserSecret.OfPath).OfType<UserSecret>())
        {
            // If the file vanished, the pods would keep its previous users.
            if (!Mount(secret).IsMounted && secret.File.Length <= MaxFileNameLength)
                gateway.Files.TryAdd(secret.File, []);
        }
    }

    /// <summary>Nothing else is copied, so that naming the wrong key reveals nothing to the Gateway's namespace.</summary>
    private static UsableLines Parse(byte[] content)
    {
        var file = new PasswordFile(UnicodeText.DecodeLossy(content));
        return new(Encoding.UTF8.GetBytes(string.Concat(file.Hashes.Select(user => $"{user.Key}:{user.Value}\n"))), file.Problem);
    }

    /// <returns>A file with an unusable line has a reason, and is mounted for its other users.</returns>
    private (bool IsMounted, string? Reason) Mount(UserSecret source)
    {
        if (source.File.Length > MaxFileNameLength)
            return (false, "has too long a name");
        if (!objects.TryGet(source.Namespace, source.Name, out V1Secret? secret))
        {
            (IsPending, gateway.IsPending) = (true, true);
            return (true, null);
        }

        if (secret is null)
            return (false, "does not exist");
        if (secret.Data?.AsReadOnly().GetValueOrDefault(source.Key) is not { } content)
            return (false, $"has no key {source.Key}");

        var (lines, problem) = Parsed.GetValue(content, Parse);
        if (!gateway.Files.All.ContainsKey(source.File) && gateway.Files.BytesOf(source.Namespace) + lines.Length > MaxBytesPerNamespace)
            return (false, $"does not fit in the {MaxBytesPerNamespace / 1024} KiB that the users of one namespace may have on a Gateway");
        return gateway.Files.TryAdd(source.File, lines, source.Namespace)
            ? (true, problem is null ? null : $"has a problem in the key {source.Key}: {problem}")
            : (false, "does not fit in the 1 MiB that all files of a Gateway share");
    }

    private sealed record UsableLines(byte[] Lines, string? Problem);
}
