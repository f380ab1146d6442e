using System.Text.Json;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Diagnostics;

/// <summary>What explain, rehearsal and suggest predict, against what real proxies then do.</summary>
public sealed class PredictionTests
{
    /// <summary>Enough to reach each half of a split twice, which exhausts a limit of one.</summary>
    private const int Repeats = 5;

    [Fact]
    public async Task Explain_AFewGeneratedConfigurations_PredictsTheResponses() =>
        Assert.Contains(200, await AssertExplainAgreesAsync(seeds: 2));

    [Fact]
    [Trait("Suite", "long")]
    public async Task Explain_GeneratedConfigurations_PredictsTheResponses() =>
        Assert.Equal([200, 302, 307, 400, 401, 403, 404, 418, 429, 503], await AssertExplainAgreesAsync(seeds: 24));

    [Fact]
    public async Task RehearseAndSuggest_GeneratedIntentions_PredictWhatIsDenied()
    {
        await using var mesh = await LiveMesh.StartAsync();
        var effects = new SortedSet<string>();
        for (var seed = 0; seed < 6; seed++)
        {
            var generator = new MeshGenerator(seed);
            await mesh.ApplyAsync(
                [generator.Normalization(), generator.ForwardingRouter(), .. LiveMesh.Destinations.Select(LiveMesh.Allow)]);
            var observed = await ObserveAsync(mesh, Enumerable.Range(0, 25).Select(_ => generator.Call()));
            var proposed = LiveMesh.Destinations.Select(generator.Intentions).ToList();
            var body = $"{{'Entries':[{string.Join(',', proposed)}]}}".Replace('\'', '"');
            var changes = (await mesh.Server.SendAsync("POST", "/v1/mesh/intentions/rehearse", body)).Json.GetProperty("Changes");
            var suggested = (await mesh.SuggestAsync()).GetProperty("Entries");

            await mesh.ApplyAsync(proposed);
            foreach (var (call, service, path) in observed)
            {
                var effect = changes.EnumerateArray().Where(c => Covers(c, call, service, path)).Select(c => c.Text("Effect"))
                    .SingleOrDefault("none");
                var (status, _) = await mesh.SendAsync(call);
                Assert.True(effect != (status == 200 ? "deny" : "none"), $"seed {seed}: {call} got {status}, not {effect}, under {body}");
                effects.Add(effect);
            }

            await mesh.ApplyAsync(suggested.EnumerateArray().Select(e => e.GetRawText()));
            foreach (var (call, _, _) in observed)
                Assert.True(await mesh.SendAsync(call) is (200, _), $"seed {seed}: {call} fails under {suggested}");
            Assert.Equal(403, (await mesh.SendAsync(new MeshCall("web", "GET", $"/unobserved/{seed}"))).Status);
        }

        Assert.Equal(["deny", "may-deny", "none"], effects);
    }

    /// <returns>The statuses that the calls got.</returns>
    private static async Task<SortedSet<int>> AssertExplainAgreesAsync(int seeds)
    {
        await using var mesh = await LiveMesh.StartAsync();
        var statuses = new SortedSet<int>();
        var disagreements = new List<string>();
        for (var seed = 0; seed < seeds; seed++)
        {
            var generator = new MeshGenerator(seed);
            await mesh.ApplyAsync(generator.Entries(mesh));
            foreach (var call in Enumerable.Range(0, 25).Select(_ => generator.Call()))
            {
                var responses = new HashSet<(int Status, string Body)>();
                for (var i = 0; i < Repeats; i++)
                    responses.Add(await mesh.SendAsync(call));
                var steps = await mesh.ExplainAsync(call);

                if (!Agree(steps, responses))
                    disagreements.Add($"seed {seed}: {call} got {string.Concat(responses)}, but {string.Concat(steps.Skip(1))}");
                statuses.UnionWith(responses.Select(r => r.Status));
            }
        }

        Assert.True(disagreements.Count == 0, string.Join('\n', disagreements.Take(20)));
        return statuses;
    }

    /// <summary>Each response has its cause in a step, and a predicted failure occurs.</summary>
    private static bool Agree(Dictionary<string, string> steps, HashSet<(int Status, string Body)> responses)
    {
        if (Fails("upstream"))
            return responses.All(r => !r.Body.StartsWith("api ", StringComparison.Ordinal));
        var isLimited = Says("limit", "per 1h0m0s\"");
        var fails = isLimited || Fails("route") || Fails("endpoints") || Fails("intention");
        return fails == responses.Any(r => r.Status >= 400) && responses.All(r => r.Status switch
        {
            200 => Says("endpoints", $"{r.Body[..3]} has 1 healthy") || Says("endpoints", $"{r.Body[..3]} (subset some) has 1 healthy"),
            302 or 307 => Says("route", "redirect"),
            400 or 418 => Fails("route") && Says("route", $"{r.Status}"),
            401 or 403 => Fails("intention"),
            429 => isLimited,
            503 => Fails("endpoints"),
            _ => false,
        });

        bool Fails(string step) => steps[step].StartsWith("error", StringComparison.Ordinal);

        bool Says(string step, string text) => steps[step].Contains(text, StringComparison.Ordinal);
    }

    private static bool Covers(JsonElement change, MeshCall call, string service, string path) =>
        (change.Text("Source"), change.Text("Destination")) == (call.Source, service)
        && (change.Text("Path") == "" || (change.Text("Method"), change.Text("Path")) == (call.Method, path));

    /// <summary>Sends calls, and returns those that reached an app once the server knows of them.</summary>
    private static async Task<List<(MeshCall Call, string Service, string Path)>> ObserveAsync(LiveMesh mesh, IEnumerable<MeshCall> calls)
    {
        var observed = new List<(MeshCall Call, string Service, string Path)>();
        foreach (var call in calls)
        {
            if (await mesh.SendAsync(call) is (200, var body))
                observed.Add((call, body[..3], RequestPath.WithoutQuery(body[4..])));
        }

        await Eventually.TrueAsync(() => !Unreported().Any(), () => string.Join('\n', Unreported()));
        return observed;

        IEnumerable<(string, string, string, string)> Unreported() => observed
            .Select(o => (o.Call.Source, o.Service, o.Call.Method, o.Path))
            .Except(mesh.Server.Server.Traffic.Calls(null).Calls.Select(c => (c.Source, c.Destination, c.Method, c.Path)));
    }
}
