using Konsul.Mesh.Client;

namespace Konsul.Samples.Client;

/// <summary>Work that only one of the application's instances does at a time.</summary>
internal sealed class Scheduler(KonsulClient konsul, ILogger<Scheduler> log) : BackgroundService
{
    protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
        konsul.RunAsLeaderAsync("locks/sample", LeadAsync, cancellationToken: stoppingToken);

    private async Task LeadAsync(ulong fence, CancellationToken leadership)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(10));
        do
            log.LogInformation("Running the schedule with the fence {Fence}", fence);
        while (await timer.WaitForNextTickAsync(leadership));
    }
}
