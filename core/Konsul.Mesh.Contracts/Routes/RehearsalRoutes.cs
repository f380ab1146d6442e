namespace Konsul.Mesh.Contracts.Routes;

/// <summary>The routes that judge and suggest intentions by the observed calls. They write nothing.</summary>
public static class RehearsalRoutes
{
    private static readonly RouteParameter Window =
        new("window", "The calls of this period are used, such as `1h`. The default is the server's retention.");

    public static readonly MeshRoute Rehearse = new("POST", "/v1/mesh/intentions/rehearse", "rehearseIntentions")
    {
        Summary = "Lists the observed calls that a change would deny or newly allow. The body may have up to 16 MiB.",
        Permission = "The token needs read access to what the change names. Calls to destinations without `intentions:read` are left out, "
            + "which the response reports as a gap.",
        Parameters =
        [
            Window,
        ],
        Request = MeshJson.Default.RehearsalRequest,
        Response = MeshJson.Default.RehearsalReport,
    };

    public static readonly MeshRoute Suggest = new("GET", "/v1/mesh/intentions/suggest", "suggestIntentions")
    {
        Summary = "Returns the smallest set of intentions that allows the observed calls.",
        Permission = "The token needs `intentions:read`. Destinations without it are left out, which the response reports as a gap.",
        Parameters =
        [
            new("destination", "Only the intentions of this service are suggested. By default, those of the whole namespace are."),
            new("l7", "Only the observed HTTP methods and paths are allowed.") { IsFlag = true },
            new("egress", "The observed passthrough traffic is allowed instead. This excludes `destination` and `l7`.") { IsFlag = true },
            new("gateway", "This is the terminating gateway for `egress`. The default is `terminating-gateway`."),
            Window,
        ],
        Response = MeshJson.Default.IntentionSuggestions,
    };
}
