using Konsul.Mesh.Hosting;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Sidecar.AppUsers;
using Konsul.Mesh.Proxy.Sidecar.Health;
using Konsul.Mesh.Proxy.Sidecar.Options;
using Konsul.Mesh.Proxy.Sidecar.Registration;

namespace Konsul.Mesh.Proxy.Sidecar;

/// <summary>The entry point of konsul-proxy.</summary>
internal static class SidecarProgram
{
    /// <param name="complete">Adds what the program supplies to the engine, such as the one buffer budget of the process.</param>
    public static Task<int> RunAsync(ProcessEnvironment environment, Func<ProxyEngineOptions, ProxyEngineOptions> complete) =>
        ProgramRunner.RunAsync(
            ProxySchema.Create(),
            environment,
            values => values.Verb == WaitOptions.Verb || PreparesHost(values) ? null : SidecarOptions.From(values),
            (context, options) => options is null ? RunCommandAsync(context) : ServeAsync(context, options, complete(options.Limits)),
            instanceId: options => options is null ? null : InstanceIdOf(options));

    private static bool PreparesHost(OptionValues values) =>
        values.Verb is "sidecar" or "gateway" && values.Flag(ProxySchema.PrepareHostOption);

    private static Task<int> RunCommandAsync(ProgramContext context)
    {
        if (!PreparesHost(context.Values))
        {
            return WaitCommand.RunAsync(WaitOptions.From(context.Values), context.Time);
        }

        return Platform.IsLinux
            ? HostPreparation.RunAsync(context.Values, context.Logging.Factory.CreateLogger(LogCategories.Sidecar))
            : throw context.Values.Invalid(ProxySchema.PrepareHostOption, $"is not supported on {Platform.Name}");
    }

    /// <summary>
    /// The proxy's ID, as far as the options tell it: the host name stands in for an address that is detected later. The replicas of a
    /// Kubernetes service share one proxy ID, so a pod's node is used instead.
    /// </summary>
    private static string InstanceIdOf(SidecarOptions options)
    {
        if (options.Service is not { } service)
        {
            return options.IsPod ? options.Node : RegistrationBody.SidecarId(options.SidecarFor!);
        }

        return ServiceIds.ProxyId(service, ServiceIds.Of(options, service.Address ?? Environment.MachineName));
    }

    private static async Task<int> ServeAsync(ProgramContext context, SidecarOptions options, ProxyEngineOptions limits)
    {
        if (options.Engine.AcmeWebroot is { Length: > 0 } webroot && !Directory.Exists(webroot))
        {
            throw SidecarOptions.Usage($"option --acme-webroot: {webroot} is not a directory that the gateway can reach");
        }

        if (limits.AppSource is { } source)
        {
            AppSourceOption.RequireBindable(source);
        }

        if (options.AppUser is { } user && Platform.IsLinux)
        {
            var log = context.Logging.Factory.CreateLogger(LogCategories.Sidecar);
            var service = options.SidecarFor ?? options.Service!.Name;
            limits = limits with { LocalClients = new AppUserGuard(user, service, context.Mesh.Authorization, context.Time, log) };
        }

        await using var sidecar = new SidecarHost(context, options with { InstanceId = context.Logging.InstanceId!, Limits = limits });
        return await sidecar.RunAsync();
    }
}
