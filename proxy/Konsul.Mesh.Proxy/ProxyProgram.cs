using Konsul.Mesh.Hosting;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Proxy.Health;
using Konsul.Mesh.Proxy.Options;

namespace Konsul.Mesh.Proxy;

/// <summary>konsul-proxy from its options to its exit code.</summary>
internal static class ProxyProgram
{
    public static Task<int> RunAsync(ProcessEnvironment environment) =>
        ProgramRunner.RunAsync(
            ProxySchema.Create(),
            environment,
            values => values.Verb == WaitOptions.Verb ? null : SidecarOptions.From(values),
            (context, options) =>
                options is null ? WaitCommand.RunAsync(WaitOptions.From(context.Values), context.Time) : ServeAsync(context, options));

    private static async Task<int> ServeAsync(ProgramContext context, SidecarOptions options)
    {
        await using var sidecar = new Sidecar(context, options);
        return await sidecar.RunAsync();
    }
}
