using Konsul.Mesh.AspNetCore.Configuration;
using Konsul.Mesh.AspNetCore.Inbound;
using Konsul.Mesh.Model;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace Konsul.Mesh.AspNetCore;

/// <summary>Lets a test choose the calling service of an app that has not joined the mesh.</summary>
public static class KonsulTestingExtensions
{
    /// <summary>Gives each request a caller, for <c>RequireService</c> and the rest. With it, a member refuses to start.</summary>
    /// <param name="services">Those of an app that calls <c>AddKonsulMesh</c>.</param>
    /// <param name="callerOf">Returns a name as <c>RequireService</c> takes it, or null for a request without a caller.</param>
    public static IServiceCollection AddKonsulTestCaller(this IServiceCollection services, Func<HttpContext, string?> callerOf)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(callerOf);
        return services.AddSingleton<IStartupFilter>(provider =>
        {
            var settings = provider.GetService<AppSettings>()
                ?? throw new InvalidOperationException("AddKonsulTestCaller needs an app that calls AddKonsulMesh.");
            var ownNamespace = QualifiedName.NamespaceOf(settings.Options.Service ?? "");
            return new TestCallerFilter(callerOf, ownNamespace, provider.GetRequiredService<MeshSwitch>());
        });
    }
}
