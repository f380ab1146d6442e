using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;
using Konsul.Mesh.Server.Features.Login;

namespace Konsul.Mesh.Server.Features.Diagnostics;

/// <summary>The checks of auth methods. They need acl:read. All findings are warnings, because existing tokens keep working.</summary>
internal sealed class AuthMethodChecks(MeshFacts facts, ProviderHealth providers)
{
    private const int MaxReason = 400;

    public async Task<List<Finding>> AllAsync(CancellationToken cancellation)
    {
        var byMethod = await Task.WhenAll(facts.View.Acl.AuthMethods.Select(async method =>
            (await FindingsOfAsync(method, cancellation)).Select(finding => finding.About(method.Id))));
        return [.. byMethod.SelectMany(findings => findings)];
    }

    private async Task<List<Finding>> FindingsOfAsync(AclAuthMethod method, CancellationToken cancellation)
    {
        try
        {
            var warnings = AuthMethodWarning.Of(method, facts.View.Acl.BindingRules);
            List<Finding> findings = [.. warnings.Select(warning => Finding.Warning(warning.Problem, warning.Fix)), .. Failures(method)];
            var location = AuthMethodTypes.JwtConfigOf(method)?.Remote;
            if (location is not null && await providers.ProbeAsync(location, cancellation) is { } reason)
            {
                findings.Add(Finding.Warning(
                    $"The server {facts.Servers[0].Name} cannot download the provider's keys from {location.Url}: {Shown(reason)}.",
                    "Repair the provider, or the servers' route to it. Logins recover by themselves."));
            }

            return findings;
        }
        catch (FormatException e)
        {
            return [Finding.Warning($"This server cannot read the auth method: {Shown(e.Message)}.", "Write the auth method again.")];
        }
    }

    private IEnumerable<Finding> Failures(AclAuthMethod method) =>
        from server in facts.Servers
        from failure in server.Status?.ProviderFailures ?? []
        where failure.AuthMethod == method.Id
        let age = Finding.Round(TimeSpan.FromMilliseconds(failure.AgeMs))
        select Finding.Warning(
            $"The last login on {server.Name} failed {age} ago: {Shown(failure.Reason)}.",
            "Repair the provider, or the auth method's credentials for it. Then log in again.");

    private static string Shown(string reason) => DisplayText.Of(reason.TrimEnd('.'), MaxReason);
}
