using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.Model;

namespace Konsul.Mesh.Cli.Commands.Rollout;

/// <summary>The routes of guarded versions. Unlike those of rollouts, each datacenter serves them itself.</summary>
internal static class VersionsClient
{
    /// <param name="query">Empty, or with its question mark.</param>
    public static async Task<List<VersionView>> ListAsync(Invocation run, string query) =>
        VersionView.ReadList(await run.Api.GetAsync(RolloutRoutes.Versions.Path + query, run.Cancellation));

    /// <summary>The parameters that select a service by its qualified name, whatever --namespace says.</summary>
    public static string QueryOf(string service) =>
        $"service={Uri.EscapeDataString(QualifiedName.NameOf(service))}&ns={Uri.EscapeDataString(QualifiedName.NamespaceOf(service))}";

    /// <summary>The path that lists all versions of the named one's service.</summary>
    public static string PathOfService(VersionName name) => $"{RolloutRoutes.Versions.Path}?{QueryOf(name.Service)}";

    /// <summary>The named one among the versions of its service; null if it is not there.</summary>
    /// <exception cref="CliException">Several identities behind the service have a version of that name.</exception>
    public static VersionView? Select(List<VersionView> ofService, VersionName name)
    {
        var named = ofService.FindAll(version => version.Report.Version == name.Version);
        if (named.Find(version => version.Name == name) is { } exact)
            return exact;
        if (named.Count <= 1)
            return named.FirstOrDefault();
        var choices = string.Join(", ", named.Select(version => version.Name.Arguments));
        throw new CliException(CliExit.Failed, $"several versions match; specify one of {choices}");
    }

    public static async Task<VersionView> GetAsync(Invocation run, VersionName name)
    {
        var ofService = VersionView.ReadList(await run.Api.GetAsync(PathOfService(name), run.Cancellation));
        return Select(ofService, name) ?? throw new CliException(CliExit.Failed, $"there is no guarded {name} that the token may read");
    }

    /// <param name="name">With the identity as its service.</param>
    public static async Task<RolloutView> DecideAsync(Invocation run, VersionName name, string action)
    {
        var path = $"{RolloutRoutes.Decide.Path}?{QueryOf(name.Service)}&version={Uri.EscapeDataString(name.Version)}&action={action}";
        var response = await run.Api.PostAsync(path, run.Cancellation);
        return RolloutView.Read(response.Found(VersionView.Feature));
    }
}
