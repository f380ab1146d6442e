using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Rollouts;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Features.Rollouts;

/// <summary>A <see cref="GuardedServer"/> at which versions of api are deployed. Its first two instances name no version.</summary>
public abstract class DeployedServer : GuardedServer
{
    protected const string NotReady = "The pod is not ready";

    /// <summary>The latest rollout of a deployment.</summary>
    protected Rollout Latest => View.Rollouts.All.Where(rollout => rollout.Deployment is not null).MaxBy(rollout => rollout.ModifyIndex)!;

    protected static EdgeReport ToOld(ulong errors = 0) => new(Calls(count: 120, errors: errors)) { Subset = "v1" };

    protected static EdgeReport ToHeld(ulong errors = 0, ulong count = 30) =>
        new(Calls(count: count, errors: errors)) { Subset = GuardedVersions.HeldSubset("v1") };

    /// <summary>Registers an instance on a node of the version's name, as the controller registers a pod.</summary>
    protected Task DeployAsync(string version, string output = GuardedVersions.HeldOutput, string? node = null, string meta = "") =>
        MustAsync("PUT /v1/catalog/register", $$"""
            {'Node':'{{node ?? version}}','Address':'127.0.0.2',
             'Service':{'Service':'api','Port':1,'Tags':['v1'],'Connect':{'Native':true},
                        'Meta':{'konsul-version':'{{version}}','konsul-guard':'1m'{{meta}} } },
             'Check':{'CheckID':'ready','Name':'ready','ServiceID':'api','Output':'{{output}}',
                      'Status':'{{(output.Length == 0 ? "passing" : "critical")}}'} }
            """);

    /// <summary>Makes version a the only one, with one instance.</summary>
    protected async Task RunOnlyVersionAAsync()
    {
        await DeployAsync("a", output: "");
        await RemoveAsync("v1");
        await RemoveAsync("v2");
    }

    protected async Task RejectAsync(string version)
    {
        await StartTrialAsync(version);
        await PassAsync(20, ToOld(), ToHeld(errors: 30));
        Assert.Equal("rejected", await StateOfAsync(version));
    }

    protected Task RemoveAsync(string node) => MustAsync("PUT /v1/catalog/deregister", $"{{'Node':'{node}'}}");

    protected bool IsHeld(string node) => View.Catalog.StandingOf(View.Catalog.Instance(node, "api")!) == Standing.Held;

    /// <returns>Null if the servers do not list it.</returns>
    protected async Task<string?> StateOfAsync(string version) =>
        (await MustAsync($"GET /v1/mesh/versions?service=api&version={version}")).EnumerateArray()
            .Select(listed => listed.GetProperty("State").GetString()).SingleOrDefault();

    /// <summary>Lets a minute of usual calls pass, and then starts the trial of a version.</summary>
    protected async Task StartTrialAsync(string version)
    {
        await PassAsync(60, ToOld());
        await DeployAsync(version);
        await PassAsync(5, ToOld());
    }
}
