using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.State.Catalog;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.NodeAgent.Local;

/// <summary>Keeps the node's detected address in step with the host's. A configured one that the host has lost draws a warning.</summary>
internal sealed class NodeAddressWatch(LocalCatalog local, HostAddress address, TimeProvider time, ILogger log)
{
    private const string CheckId = "_node_address";

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    public async Task RunAsync(CancellationToken stop)
    {
        while (true)
        {
            if (await address.RefreshAsync(stop))
            {
                log.LogWarning("This host's address has changed to {Address}; registering the node there.", address.Current);
                local.Apply(new Register { Node = local.Node! with { Address = address.Current } });
            }

            Report(address.Problem);
            await Task.Delay(Interval, time, stop);
        }
    }

    /// <summary>The check is no more than a warning, because services on the node may have addresses of their own.</summary>
    private void Report(string? problem)
    {
        var isReported = local.Catalog.Check(local.NodeName, CheckId) is not null;
        if (problem is null && isReported)
        {
            local.Apply(new Deregister { Node = local.NodeName, CheckIds = [CheckId] });
        }
        else if (problem is not null && !isReported)
        {
            log.LogWarning("{Problem}", problem);
            var check = new HealthCheck
            {
                Node = local.NodeName,
                CheckId = CheckId,
                Name = "Node address",
                Status = CheckStatus.Warning,
                Output = problem,
            };
            local.Apply(new Register { Node = local.Node!, Checks = [check] });
        }
    }
}
