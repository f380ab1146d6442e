namespace Konsul.Mesh.Comparison.Tests;

/// <summary>The steps of rows that rename a Service's ports, or move it into and out of the mesh, under load.</summary>
internal static class ChangeSteps
{
    /// <summary>How long the load goes on after an edit of the ports. The mesh follows in several steps that no caller can see.</summary>
    private static readonly TimeSpan LoadAfterEdit = TimeSpan.FromSeconds(12);

    /// <summary>Edits the ports and undoes the edit, while ports 80 and 81 are under load.</summary>
    /// <param name="before">The ports, as for <see cref="Side.ServiceAsync"/>.</param>
    public static async Task EditPortsAsync(Side s, string before, string after, string on80, string on81)
    {
        var port81 = $"{s.Service}:81";
        await s.ServiceAsync("track: blue", before);
        await s.ExpectAsync(ResponseOf(before, 80));
        await s.ExpectAsync(ResponseOf(before, 81), port81);
        await s.UnderLoadAsync(on80, () => s.UnderLoadAsync(on81, EditAsync, port81));

        async Task EditAsync()
        {
            foreach (var ports in new[] { after, before })
            {
                await s.ServiceAsync("track: blue", ports);
                await Task.Delay(LoadAfterEdit);
                await s.ExpectAsync(ResponseOf(ports, 80));
                await s.ExpectAsync(ResponseOf(ports, 81), port81);
            }
        }
    }

    /// <summary>Moves the selector from a strict pod to one without a sidecar, back, and away again.</summary>
    public static Task LeaveMeshAsync(Side s, string protocol, string expected) =>
        MoveAsync(s, $"{protocol}:80:8080", expected, ["blue", "plain", "blue", "plain"]);

    /// <summary>Moves the selector to a strict pod that it has never selected, and whose account has the Service's name.</summary>
    public static async Task JoinMeshAsync(Side s, string expected)
    {
        await s.Namespace.ApplyAsync("ServiceAccount", s.Service);
        if (s.Namespace.Meshed)
        {
            var spec = $"spec: {{destination: {{name: {s.Service}}}, sources: [{{name: web, action: allow}}]}}";
            await s.Namespace.ApplyAsync("ServiceIntentions", s.Service, spec);
        }

        await Workloads.StartAsync(s.Namespace, "joining", Workloads.Server(s.Service), "labels: {track: joining}");
        await s.ExpectAsync("joining:8080", await s.AddressAsync("joining", 8080));
        await MoveAsync(s, "http:80:8080", expected, ["plain", "joining"]);
    }

    private static async Task MoveAsync(Side s, string ports, string expected, string[] pods)
    {
        await SelectAsync(pods[0]);
        await s.UnderLoadAsync(expected, async () =>
        {
            foreach (var pod in pods[1..])
            {
                await SelectAsync(pod);
            }
        });

        Task SelectAsync(string pod) => ServiceSteps.SelectAsync(s, $"track: {pod}", ports, "", $"{pod}:8080");
    }

    private static string ResponseOf(string ports, int number)
    {
        var port = ports.Split(' ').Select(entry => entry.Split(':')).Single(fields => fields[1] == $"{number}");
        return $"blue:{port[2]}";
    }
}
