using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>A version of a guarded deployment that has not been released.</summary>
/// <param name="Service">The identity of its instances.</param>
/// <param name="Proxies">Those of its instances that have a hold, each as its sidecar or library.</param>
/// <param name="Trial">The running one, or the one that rejected it. Null if it is waiting, or that one has been dropped.</param>
internal sealed record HeldVersion(string Service, string Version, List<ServiceInstance> Proxies, bool IsRejected, Trial? Trial)
{
    public bool IsOnTrial => Trial is { IsRunning: true };

    /// <summary>A user's text must not pass for advice, whose commands stand in backticks.</summary>
    public string Name => $"version \"{Version.Replace('`', '\'').Replace('"', '\'')}\" of {Service}";

    public string InstanceCount => Proxies.Count == 1 ? "1 held instance" : $"{Proxies.Count} held instances";

    public string PromoteCommand => $"`konsulctl rollout promote {Service} --service-version {Argument}`";

    public string RetryCommand => $"`konsulctl rollout retry {Service} --service-version {Argument}`";

    public string AbortCommand => $"`konsulctl rollout abort {Service} --service-version {Argument}`";

    /// <summary>A version whose name means something to a shell is left for the user to fill in.</summary>
    private string Argument => char.IsAsciiLetterOrDigit(Version[0]) && Version.All(IsPlain) ? Version : "VERSION";

    private static bool IsPlain(char c) => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-' or '+' or '/' or ':' or '@';
}
