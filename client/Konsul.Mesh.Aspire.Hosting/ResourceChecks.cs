using System.Globalization;
using System.Text.RegularExpressions;
using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Konsul.Mesh.Aspire.Hosting;

/// <summary>The app host's health checks, while they can still be changed.</summary>
internal sealed class ResourceChecks(HealthCheckServiceOptions options)
{
    /// <summary>Adds the mesh's own check of a resource.</summary>
    public void Add(IResource resource, IHealthCheck check)
    {
        var key = $"{resource.Name}_konsul_check";
        options.Registrations.Add(new HealthCheckRegistration(key, check, failureStatus: null, tags: null));
        resource.Annotations.Add(new HealthCheckAnnotation(key));
    }

    /// <summary>
    /// The checks that <c>WithHttpHealthCheck</c> added for an endpoint. Aspire exposes their settings only in their names, which have
    /// the form RESOURCE_ENDPOINT_PATH_STATUS_check.
    /// </summary>
    public IEnumerable<(HealthCheckRegistration Registration, string Path, int Status)> HttpChecksOf(
        IResource resource, EndpointAnnotation endpoint)
    {
        var pattern = $"^{Regex.Escape($"{resource.Name}_{endpoint.Name}_")}(?<path>.*)_(?<status>[0-9]{{3}})_check$";
        return from registration in options.Registrations
               let name = Regex.Match(registration.Name, pattern, RegexOptions.IgnoreCase)
               where name.Success
               select (registration, name.Groups["path"].Value, int.Parse(name.Groups["status"].Value, CultureInfo.InvariantCulture));
    }
}
