using Aspire.Hosting.Testing;

namespace AspireTests;

/// <summary>Executables, with no .NET project in the mesh.</summary>
public sealed class SidecarTests(SidecarTests.Mesh mesh) : IClassFixture<SidecarTests.Mesh>
{
    private readonly TestApp _app = mesh.App;

    [Theory]
    [InlineData("services__Back__http__0")]
    [InlineData("BACK_HTTP")]
    [InlineData("COMPOSED")]
    public async Task Reference_LeadsThroughBothSidecars(string variable)
    {
        var address = await _app.GetAsync("front", $"/variable/{variable}");

        Assert.Matches("^200 .*URI=spiffe://.*/svc/front", await _app.CallAsync("front", $"{address}/caller"));
    }

    [Fact]
    public async Task Expression_WithBracesAndOtherValues_KeepsThem()
    {
        var address = await _app.GetAsync("front", "/variable/BACK_HTTP");

        Assert.Equal($$"""{"url": "{{address}}", "note": "a%20b"}""", await _app.GetAsync("front", "/variable/JSON"));
    }

    [Fact]
    public async Task SecondEndpoint_OfAnExecutable_IsNotLedThroughTheMesh()
    {
        var direct = _app.App.GetEndpoint("Back", "debug").ToString().TrimEnd('/');

        Assert.Equal(direct, await _app.GetAsync("front", "/variable/BACK_DEBUG"));
    }

    [Fact]
    public async Task Job_WithoutEndpoints_CallsTheAddressInItsArgumentsAtOnce()
    {
        var first = await _app.WaitAsync("job", state => state.ExitCode is not null);
        Assert.Equal(0, first.ExitCode);

        // The server keeps traffic in memory, and another test may have restarted it since the first run.
        Assert.True((await _app.App.ResourceCommands.ExecuteCommandAsync("job", KnownResourceCommands.StartCommand)).Success);
        await _app.WaitAsync("job", state => state.StartTimeStamp > first.StartTimeStamp && state.ExitCode == 0);

        await TestApp.EventuallyAsync(async () => Assert.Matches(@"job\s+back", await CtlAsync("edges")));
    }

    [Fact]
    public async Task Intention_ThatIsDeleted_LeavesTheDefaultDeny()
    {
        var front = await _app.GetAsync("Back", "/variable/FRONT_HTTP");
        Assert.StartsWith("200 ", await _app.CallAsync("Back", $"{front}/caller"));

        await CtlAsync("intention", "delete", "back", "front");

        await TestApp.EventuallyAsync(async () => Assert.StartsWith("403 ", await _app.CallAsync("Back", $"{front}/caller")));
        await CtlAsync("intention", "create", "--allow", "back", "front");
        await TestApp.EventuallyAsync(async () => Assert.StartsWith("200 ", await _app.CallAsync("Back", $"{front}/caller")));
    }

    [Theory]
    [InlineData("konsul", "Konsul UI", "/ui/")]
    [InlineData("Back", "Konsul", "/ui/services/back")]
    public async Task Dashboard_LinksToTheUi(string resource, string text, string path)
    {
        var state = await _app.WaitAsync(resource, state => state.Urls.Any(url => url.DisplayProperties.DisplayName == text));

        var link = new Uri(state.Urls.Single(url => url.DisplayProperties.DisplayName == text).Url);
        Assert.Equal(path, link.AbsolutePath);
        Assert.Contains("<title>Konsul", await TestApp.Http.GetStringAsync(link));
        Assert.DoesNotContain(state.Urls, url => url.Url.StartsWith("tcp:", StringComparison.Ordinal) && url.Name != "debug");
    }

    [Fact]
    public async Task Server_RestartedFromTheDashboard_KeepsItsCaAndItsMembers()
    {
        var roots = await _app.GetAsync("konsul", "/v1/connect/ca/roots");
        var back = await _app.GetAsync("front", "/variable/BACK_HTTP");

        foreach (var resource in new[] { "konsul", "Back-sidecar" })
        {
            var before = await _app.WaitAsync(resource, state => state.State == KnownResourceStates.Running);
            var result = await _app.App.ResourceCommands.ExecuteCommandAsync(resource, KnownResourceCommands.RestartCommand);
            Assert.True(result.Success);
            await _app.WaitAsync(resource, state => state.StartTimeStamp > before.StartTimeStamp && TestApp.IsHealthy(state));
        }

        Assert.Equal(roots, await _app.GetAsync("konsul", "/v1/connect/ca/roots"));
        await TestApp.EventuallyAsync(async () => Assert.StartsWith("200 ", await _app.CallAsync("front", $"{back}/caller")));
    }

    private Task<string> CtlAsync(params string[] arguments) =>
        Command.RunAsync(Command.Konsulctl, [.. arguments, "--address", _app.App.GetEndpoint("konsul", "http").Authority]);

    public sealed class Mesh : IAsyncLifetime
    {
        public TestApp App { get; } = new();

        public async ValueTask InitializeAsync()
        {
            var konsul = App.Builder.AddKonsul();
            var back = App.AddPython("Back", "http").WithKonsul(konsul).WithEndpoint(name: "debug").WithHttpEndpoint(env: "PORT");
            var endpoint = back.GetEndpoint("http");
            var host = endpoint.Property(EndpointProperty.Host);
            var port = endpoint.Property(EndpointProperty.Port);
            var note = App.Builder.AddParameter("note", "a b").Resource;
            var json = ReferenceExpression.Create($$"""{"url": "{{endpoint}}", "note": "{{note:uri}}"}""");
            var front = App.AddPython("front", "http")
                .WithHttpEndpoint(env: "PORT")
                .WithExternalHttpEndpoints()
                .WithHttpHealthCheck("/caller")
                .WithKonsul(konsul)
                .WithReference(endpoint)
                .WithReference(back.GetEndpoint("debug"))
                .WithEnvironment("COMPOSED", $"http://{host}:{port}")
                .WithEnvironment("JSON", json)
                .WaitFor(back);
            back.WithReference(front.GetEndpoint("http"));
            App.AddPython("job", "once").WithKonsul(konsul).WithArgs(ReferenceExpression.Create($"{endpoint}/caller")).WaitFor(back);
            await App.StartAsync("front");
        }

        public ValueTask DisposeAsync() => App.DisposeAsync();
    }
}
