using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.Hosting.Admin;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Runtime;

/// <summary>Reserves a cluster's name on the servers. Two clusters with one name would delete each other's records.</summary>
/// <param name="uid">Of the namespace kube-system, which outlives a reinstallation.</param>
internal sealed class ClusterClaim(ServerClient server, string name, string uid, ReadinessCondition held, TimeProvider time, ILogger log)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private string Key => $"konsul-controller/clusters/{name}";

    /// <summary>Until canceled, runs the work whenever this cluster has the name.</summary>
    public async Task RunAsync(Func<CancellationToken, Task> work, CancellationToken cancellationToken)
    {
        while (await WaitAsync(isHeld: true, cancellationToken))
        {
            using var term = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            var working = work(term.Token);
            await WaitAsync(isHeld: false, cancellationToken);
            await term.CancelAsync();
            await working;
        }
    }

    /// <returns>False if canceled.</returns>
    private async Task<bool> WaitAsync(bool isHeld, CancellationToken cancellationToken)
    {
        while (!cancellationToken.IsCancellationRequested)
        {
            try
            {
                Report(await ClaimAsync(cancellationToken));
            }
            catch (Exception e)
            {
                // An outage of the servers does not end a claim.
                if (!held.IsMet && !cancellationToken.IsCancellationRequested)
                    Report(e.GetBaseException().Message);
            }

            if (held.IsMet == isHeld)
                return true;
            await Task.Delay(Interval, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return false;
    }

    private void Report(string? obstacle)
    {
        if (obstacle is null)
        {
            held.Met();
        }
        else if (obstacle != held.Missing)
        {
            held.NotMet(obstacle);
            log.LogError("Cannot use the cluster name {Name}: {Reason}", name, obstacle);
        }
    }

    /// <returns>Null if this cluster has the name, else the reason.</returns>
    private async Task<string?> ClaimAsync(CancellationToken cancellationToken)
    {
        // A stale read lets the controller start, and repair the servers' StatefulSet, while they have no leader.
        var claim = new JsonObject { ["KubeSystemUID"] = uid };
        var stored = await server.GetAsync($"/v1/kv/{Key}?stale", cancellationToken);
        if (stored is null)
        {
            await server.PutAsync($"/v1/kv/{Key}?cas=0", claim, cancellationToken);
            stored = await server.GetAsync($"/v1/kv/{Key}?consistent", cancellationToken);
        }

        return Encoding.UTF8.GetString(Convert.FromBase64String((string?)stored?[0]?["Value"] ?? "")) == claim.ToJsonString()
            ? null
            : $"another cluster has this name; choose another or, if that cluster is gone, run `konsulctl kv delete {Key}`";
    }
}
