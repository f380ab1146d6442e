using System.Net;
using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Demo.Steps;

internal sealed class LibraryStep : IDemoStep
{
    public string Title => "The .NET library: orders has no sidecar, calls api, and keeps a page for web with [Authorize]";

    public async Task<IReadOnlyList<string>> RunAsync(DemoMesh mesh, CancellationToken cancellation)
    {
        mesh.StartOrders();
        using var asWeb = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{mesh.OrdersPortOfWeb}") };
        using var asApi = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{mesh.OrdersPortOfApi}") };
        await UntilServedAsync(asWeb, cancellation);
        await UntilServedAsync(asApi, cancellation);

        var greeting = await asWeb.GetStringAsync("/", cancellation);
        StepFailedException.Unless(greeting == "orders was called by web", greeting);

        // api returns the identity that its sidecar found in the client certificate.
        var stock = JsonNode.Parse(await asWeb.GetStringAsync("/stock", cancellation))!;
        var caller = (string?)stock["caller"] ?? "";
        StepFailedException.Unless(caller.Contains("/svc/orders", StringComparison.Ordinal), $"api was called by {caller}");

        using var allowed = await asWeb.GetAsync("/refunds", cancellation);
        using var forbidden = await asApi.GetAsync("/refunds", cancellation);
        var statuses = $"web gets {(int)allowed.StatusCode}, api gets {(int)forbidden.StatusCode}";
        StepFailedException.Unless(allowed.StatusCode == HttpStatusCode.OK && forbidden.StatusCode == HttpStatusCode.Forbidden, statuses);
        return
        [
            $"web's sidecar calls orders: \"{greeting}\"",
            $"orders calls http://api: {stock["instance"]} answers, and its sidecar saw the certificate of orders",
            $"/refunds has the policy RequireService(\"web\"): {statuses}",
        ];
    }

    private static Task UntilServedAsync(HttpClient caller, CancellationToken cancellation) => Eventually.HoldsAsync(
        "orders has joined the mesh",
        async () =>
        {
            using var response = await caller.GetAsync("/", cancellation);
            return response.IsSuccessStatusCode ? null : $"{(int)response.StatusCode}";
        },
        cancellation: cancellation);
}
