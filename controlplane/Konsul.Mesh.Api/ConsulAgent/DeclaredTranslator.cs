using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Api.ConsulAgent;

/// <summary>
/// Translates configured services and checks as the HTTP API would. Their <c>token</c> is ignored: write access to a server's files exceeds
/// any token's privileges.
/// </summary>
public static class DeclaredTranslator
{
    /// <exception cref="StartupException">Usage (64), with the name of the service or check.</exception>
    public static StaticDefinitions Translate(AgentConfig config, bool allowsScripts = false)
    {
        var (anyones, ours) = (config.Flag("enable_script_checks") == true || allowsScripts, config.Flag("enable_local_script_checks") ?? false);
        var services = ImmutableArray.CreateBuilder<ServiceInstance>();
        var checks = ImmutableArray.CreateBuilder<HealthCheck>();
        foreach (var item in config.Objects("services"))
        {
            Named("service", item, () =>
            {
                var made = RegistrationTranslator.Translate(ServiceRequest.Agent.Decode(Bytes(item)), node: "");
                services.AddRange(made.Services);
                Add(made.Checks);
            });
        }

        foreach (var item in config.Objects("checks"))
            Named("check", item, () => Add([CheckTranslator.Declared(CheckRequest.Shape.Decode(Bytes(item)))]));
        return new StaticDefinitions(services.ToImmutable(), checks.ToImmutable());

        void Add(ImmutableArray<HealthCheck> made)
        {
            if (!anyones && !ours && made.Any(c => c.Type == CheckKind.Script))
                throw ApiException.BadRequest("scripts are disabled; to enable them, set enable_script_checks or enable_local_script_checks to true");
            checks.AddRange(made);
        }
    }

    private static byte[] Bytes(JsonObject item) => Encoding.UTF8.GetBytes(item.ToJsonString());

    private static void Named(string kind, JsonObject item, Action translate)
    {
        try
        {
            translate();
        }
        catch (Exception e) when (e is ApiException or DecodeException)
        {
            var name = (item["name"] ?? item["id"])?.ToString() ?? "";
            throw new StartupException(ExitCode.Usage, $"{kind} \"{JsonValues.Shown(name)}\": {e.Message}", e);
        }
    }
}
