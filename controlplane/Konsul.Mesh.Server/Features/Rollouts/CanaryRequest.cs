using System.Collections.Immutable;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>The Canary member of a <see cref="RolloutRequest"/>.</summary>
internal sealed class CanaryRequest
{
    private const int MaxSteps = 10;

    public string Service { get; init; } = "";

    public string Stable { get; init; } = "";

    public string Canary { get; init; } = "";

    public ImmutableArray<int> Steps { get; init; } = [10, 25, 50];

    private ImmutableArray<int> AllSteps => Steps is [.., 100] ? Steps : Steps.Add(100);

    public bool Matches(CanaryPlan plan) =>
        Canary == plan.Canary && (Stable.Length == 0 || Stable == plan.Stable) && AllSteps.SequenceEqual(plan.Steps);

    public string ServiceIn(string ns) => QualifiedName.Check(Service) is { } reason
        ? throw ApiException.BadRequest($"Canary.Service {reason}")
        : QualifiedName.Resolve(ns, Service);

    /// <exception cref="ApiException">400: the steps or subsets are invalid.</exception>
    public CanaryPlan ToPlan(string service, ConfigView config)
    {
        CheckSteps();
        if (config.Resolver(service) is not { Subsets.Count: > 1 } resolver)
        {
            throw ApiException.BadRequest($"{service} needs a service-resolver with a stable and a canary subset");
        }

        // The stable subset defaults to the one that has the calls.
        var serving = ServingSubsets(service, config);
        var stable = Stable.Length == 0 && serving is [{ } only] ? only : Stable;
        CheckSubset("canary", Canary, resolver);
        CheckSubset("stable", stable, resolver);

        // The steps replace the splitter, so they would cut off any third subset. The empty name stands for all instances.
        var hasThirdSubset = serving.Exists(subset => subset != stable && subset != "");
        if (stable == Canary || hasThirdSubset)
        {
            throw ApiException.BadRequest($"The calls of {service} must go only to the stable and the canary subset, which must differ");
        }

        return new(service, stable, Canary, AllSteps);
    }

    private static void CheckSubset(string role, string subset, ServiceResolver resolver)
    {
        if (!resolver.Subsets.ContainsKey(subset))
        {
            throw ApiException.BadRequest(
                $"The {role} subset must be one of {string.Join(", ", resolver.Subsets.Keys)}, got \"{JsonValues.Shown(subset)}\"");
        }
    }

    private void CheckSteps()
    {
        var steps = AllSteps;
        var beginsWithAPart = steps is [> 0, _, ..];
        var ascends = steps.SequenceEqual(steps.Distinct().Order());
        if (!beginsWithAPart || !ascends || steps.Length > MaxSteps)
        {
            throw ApiException.BadRequest($"Steps must be at most {MaxSteps} ascending percentages, the first from 1 to 99");
        }
    }

    /// <summary>The subsets besides the canary that get calls now. Null stands for a split to another service.</summary>
    /// <exception cref="ApiException">400: a canary cannot take over from the current splitter.</exception>
    private List<string?> ServingSubsets(string service, ConfigView config)
    {
        var splitter = config.Splitter(service);
        if (splitter?.Meta.GetValueOrDefault(KubernetesCatalog.ResourceKey) is { } resource)
        {
            throw ApiException.BadRequest(
                $"Kubernetes manages the splitter of {service}, and would undo each step. Guard {resource} instead");
        }

        // Without a splitter, all calls go where a split without a subset would send them.
        var splits = splitter?.Splits.Where(split => split.Weight > 0) ?? [new()];
        var subsets = splits.Select(split => RolloutSteps.SubsetOf(split, service, config)).Distinct();
        var serving = subsets.Where(subset => subset != Canary).ToList();
        if (serving.Count == 0 && Canary.Length > 0)
        {
            throw ApiException.BadRequest($"The subset {Canary} already receives all calls of {service}");
        }

        return serving;
    }
}
