using System.Collections.Immutable;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.State.Rollouts;

/// <summary>The verdicts on the versions of one identity. They outlast the rollouts that gave them. Each list is oldest first.</summary>
public sealed record ServiceVersions(string Service, ImmutableArray<string> Released, ImmutableArray<string> Rejected)
{
    /// <summary>Kubernetes keeps ten ReplicaSets to roll back to, and several Deployments may share an identity.</summary>
    public const int MaxRemembered = 64;

    public static ServiceVersions None(string service) => new(service, [], []);

    public VersionVerdict VerdictOn(string version) =>
        Released.Contains(version) ? VersionVerdict.Released
        : Rejected.Contains(version) ? VersionVerdict.Rejected
        : VersionVerdict.None;

    internal ServiceVersions Release(string version) =>
        this with { Released = Append(Released, version), Rejected = Rejected.Remove(version) };

    internal ServiceVersions Reject(string version) => this with { Rejected = Append(Rejected, version) };

    private static ImmutableArray<string> Append(ImmutableArray<string> versions, string version) =>
        [.. versions.Remove(version).Add(version).TakeLast(MaxRemembered)];
}
