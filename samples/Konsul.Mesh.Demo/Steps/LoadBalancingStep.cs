namespace Konsul.Mesh.Demo.Steps;

internal sealed class LoadBalancingStep : IDemoStep
{
    private const int Requests = 40;

    public string Title => "Load balancing: requests from web reach both api instances";

    public async Task<IReadOnlyList<string>> RunAsync(DemoMesh mesh, CancellationToken cancellation)
    {
        var responses = new Dictionary<string, int>();
        for (var i = 0; i < Requests; i++)
        {
            var instance = await Traffic.InstanceAsync(mesh.Web, cancellation);
            responses[instance] = responses.GetValueOrDefault(instance) + 1;
        }

        StepFailedException.Unless(responses.Count == 2, $"responses came from {string.Join(", ", responses.Keys)}");
        return [$"{Requests} requests: " + string.Join(", ", responses.OrderBy(a => a.Key).Select(a => $"{a.Value} from {a.Key}"))];
    }
}
