using Konsul.Mesh.Hosting;
using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Kubernetes.Configuration;
using Konsul.Mesh.Kubernetes.Secrets;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Startup;

/// <summary>Composes <c>konsul-controller secrets</c>, and runs it until it is told to stop.</summary>
internal static class SecretsProgram
{
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(5);

    public static Task<int> RunAsync(ProcessEnvironment environment) =>
        ProgramRunner.RunAsync(SecretsOptions.Schema, environment, SecretsSettings.From, RunAsync);

    private static async Task<int> RunAsync(ProgramContext context, SecretsSettings settings)
    {
        using var signals = context.WatchSignals(DrainTimeout);
        using var kubernetes = KubernetesConnection.Open(context, settings.Kubeconfig);
        var filled = context.Readiness.Add("secrets", "reading the Secrets");
        await using var health = new AdminEndpoint(context.Admin(settings.HealthAddress, DrainTimeout));
        await health.StartAsync(context.Drain.Draining);
        context.Ports.Add("health", health.Port);
        context.Ports.Write();

        var log = context.Logging.Factory.CreateLogger<SecretGenerator>();
        var generator = new SecretGenerator(kubernetes, settings.Namespace, settings.Secrets, context.Time, log);
        await generator.RunAsync(Report, context.Drain.Draining);
        return ExitCode.Ok;

        void Report(string? problem)
        {
            if (problem is null)
                filled.Met();
            else
                filled.NotMet(problem);
        }
    }
}
