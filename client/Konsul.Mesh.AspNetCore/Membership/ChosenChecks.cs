using Konsul.Mesh.AspNetCore.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Konsul.Mesh.AspNetCore.Membership;

/// <summary>Those of the app's health checks that decide whether it gets calls.</summary>
internal sealed class ChosenChecks(HealthCheckService service, IEnumerable<HealthCheckRegistration> chosen)
{
    /// <param name="tags">Empty for any.</param>
    /// <param name="predicate">Null for any.</param>
    /// <returns>Null if the app has no health checks.</returns>
    public static ChosenChecks? Of(
        IServiceProvider services, IReadOnlyList<string> tags, Func<HealthCheckRegistration, bool>? predicate, ILogger log)
    {
        var all = services.GetRequiredService<IOptions<HealthCheckServiceOptions>>().Value.Registrations;
        foreach (var unused in tags.Where(tag => !all.Any(check => check.Tags.Contains(tag))))
        {
            log.LogWarning("No health check has the tag {Tag} of {Setting}.", unused, SettingNames.Spelling["health-check-tags"]);
        }

        return services.GetService<HealthCheckService>() is { } service ? new ChosenChecks(service, all.Where(IsChosen)) : null;

        bool IsChosen(HealthCheckRegistration check) => (tags.Count == 0 || check.Tags.Overlaps(tags)) && predicate?.Invoke(check) != false;
    }

    public List<string> ListNames() => [.. chosen.Select(check => check.Name)];

    /// <summary>Runs one check apart from the others, so that the caller can tell which of them hang.</summary>
    public async Task<bool> PassesAsync(string name, CancellationToken cancellation)
    {
        var report = await service.CheckHealthAsync(check => check.Name == name, cancellation);
        return report.Status != HealthStatus.Unhealthy;
    }
}
