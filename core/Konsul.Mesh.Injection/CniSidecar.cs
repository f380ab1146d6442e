using System.Text.Json.Nodes;
using Konsul.Mesh.Model.Platforms;

namespace Konsul.Mesh.Injection;

/// <summary>Makes a sidecar ask the CNI plugin for capture, and hold back every other container until it has verified it.</summary>
internal static class CniSidecar
{
    public static bool IsIn(JsonObject pod) =>
        PodSpec.Sidecar(pod).ObjectsAt("env").Any(variable => variable.TextAt("name") == CniRequest.Variable);

    public static void Configure(JsonObject pod, JsonObject sidecar, RedirectRules rules)
    {
        sidecar.EnsureArray("env").Add((JsonNode)EnvironmentVariable.Of(CniRequest.Variable, CniRequest.Format(rules)));

        // A hook that times out restarts the sidecar, and with this policy each restart counts against a Job's backoffLimit.
        // A startup probe can wait for ever, but delays the app by a second or two.
        var countsRestarts = pod.TextAt("spec", "restartPolicy") == "OnFailure";
        if (countsRestarts)
        {
            sidecar.Remove("lifecycle");
            sidecar["startupProbe"] = SidecarContainers.Probe("/ready", periodSeconds: 1, failureThreshold: int.MaxValue);
        }

        var holder = countsRestarts ? CaptureCheck.StartupProbe : CaptureCheck.PostStart;
        sidecar.EnsureArray("args").Add((JsonNode)$"--{CaptureCheck.Option}={holder}");
    }

    /// <summary>An init container that another webhook put ahead of the sidecar would have no network, or else an uncaptured one.</summary>
    public static void MoveToFront(JsonObject pod)
    {
        var sidecar = PodSpec.Sidecar(pod)!;
        var initContainers = sidecar.Parent!.AsArray();
        initContainers.Remove(sidecar);
        initContainers.Insert(0, sidecar);
    }
}
