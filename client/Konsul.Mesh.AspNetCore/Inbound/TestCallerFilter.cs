using Konsul.Mesh.AspNetCore.Configuration;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Identity;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.AspNetCore.Inbound;

/// <summary>Gives each request the caller that a test names.</summary>
/// <param name="ownNamespace">That of the app's service.</param>
internal sealed class TestCallerFilter(Func<HttpContext, string?> callerOf, string ownNamespace, MeshSwitch mesh) : IStartupFilter
{
    private const string Datacenter = "dc1";

    private static readonly TrustDomain Domain = TrustDomain.ForCluster(Guid.Empty);

    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app =>
    {
        if (mesh.IsOn)
        {
            throw new InvalidOperationException(
                $"AddKonsulTestCaller would let any request name its caller, so it needs {SettingNames.Spelling["enabled"]} to be false.");
        }

        app.Use(rest => context =>
        {
            context.Features.Set(callerOf(context) is { Length: > 0 } name ? Parse(name) : null);
            return rest(context);
        });
        next(app);
    };

    private Caller Parse(string name)
    {
        if (PeeredName.Check(name) is { } reason)
        {
            throw new InvalidOperationException($"The test caller \"{name}\" {reason}.");
        }

        var (service, peer) = PeeredName.Split(name);
        return Caller.Of(SpiffeId.ForService(Domain, Datacenter, QualifiedName.Resolve(ownNamespace, service)), peer, ownNamespace);
    }
}
