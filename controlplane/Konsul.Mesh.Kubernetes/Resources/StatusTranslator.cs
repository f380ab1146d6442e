using Konsul.Mesh.Formats.GatewayApi;

namespace Konsul.Mesh.Kubernetes.Resources;

/// <summary>Derives statuses from a plan that has been applied.</summary>
internal static class StatusTranslator
{
    /// <summary>Leaves out a resource whose entries the next pass will try to write.</summary>
    public static IEnumerable<ResourceStatus> Translate(EntryPlan plan, EntryStore store)
    {
        foreach (var report in plan.Reports)
        {
            var results = new (Problem? Rejected, Problem? Failed)[report.Outcomes.Length];
            var settled = true;
            foreach (var (i, outcome) in report.Outcomes.Index())
            {
                results[i].Rejected = outcome.Problem;
                foreach (var key in outcome.Problem is null ? outcome.Entries : [])
                {
                    if (plan.Desired.TryGetValue(key, out var desired) && store.Holds(desired))
                        continue;
                    settled &= store.IsStuck(key);
                    results[i].Failed ??= store.FailureOf(key);
                }
            }

            if (settled)
                yield return new ResourceStatus(report.Resource, results, report.Warning);
        }
    }
}
