using Aspire.Hosting.Testing;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace AspireTests;

/// <summary>Projects with replicas, and their calls to and from executables.</summary>
public sealed class LibraryTests(LibraryTests.Mesh mesh) : IClassFixture<LibraryTests.Mesh>
{
    private readonly TestApp _app = mesh.App;

    [Theory]
    [InlineData("http://api")]
    [InlineData("https+http://api")]
    [InlineData("http://script")]
    public async Task Project_CallsItsReferencesByName(string address) =>
        Assert.Matches("^200 .*URI=spiffe://.*/svc/web", await _app.CallAsync("web", $"{address}/caller"));

    [Fact]
    public async Task Variable_OfAReference_HasTheServiceName()
    {
        var address = await _app.GetAsync("web", "/variable/API_HTTP");

        Assert.Equal("http://api", address);
    }

    [Fact]
    public async Task ConnectionString_FromTheConfiguration_ArrivesUnchanged() =>
        Assert.Equal("Host=db.test", await _app.GetAsync("web", "/variable/ConnectionStrings__db"));

    [Fact]
    public async Task Executable_CallsAProject()
    {
        var address = await _app.GetAsync("script", "/variable/API_HTTP");

        Assert.Matches("^200 .*URI=spiffe://.*/svc/script", await _app.CallAsync("script", $"{address}/caller"));
    }

    [Theory]
    [InlineData("web")]
    [InlineData("script")]
    public async Task Project_WithoutAReference_Gets403(string destination)
    {
        var throughApi = $"http://api/call?url=http://{destination}/caller";

        Assert.StartsWith("200 403 ", await _app.CallAsync("web", throughApi));
    }

    [Fact]
    public async Task Replicas_AllTakeCalls()
    {
        var processes = new HashSet<string>();

        await TestApp.EventuallyAsync(async () =>
        {
            processes.Add(await _app.CallAsync("web", "http://api/pid"));
            Assert.Equal(2, processes.Count);
        });

        Assert.All(processes, response => Assert.Matches("^200 [0-9]+$", response));
    }

    [Fact]
    public async Task ConnectionString_OfATcpService_LeadsToEachReplicasOwnUpstreamPort()
    {
        var addresses = new HashSet<string>();
        await TestApp.EventuallyAsync(async () =>
        {
            addresses.Add(await _app.CallAsync("web", "http://api/variable/ConnectionStrings__greeting"));
            Assert.Equal(2, addresses.Count);
        });

        for (var i = 0; i < 10; i++)
        {
            Assert.Equal("200 hello over TCP", await _app.CallAsync("web", "http://api/greeting"));
        }
    }

    [Theory]
    [InlineData("api")]
    [InlineData("sick")]
    public async Task Endpoint_ThatIsNotExternal_ServesNothingAndIsNotInTheDashboard(string project)
    {
        var state = await _app.WaitAsync(project, state => state.State == KnownResourceStates.Running);
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(3));

        var error = await Record.ExceptionAsync(() => TestApp.Http.GetAsync(_app.App.GetEndpoint(project, "http"), deadline.Token));

        Assert.True(error is HttpRequestException or OperationCanceledException, $"The request ended with {error}");
        Assert.Equal(["Konsul"], state.Urls.Select(url => url.DisplayProperties.DisplayName));
    }

    [Fact]
    public async Task HttpCommand_OnAClosedEndpoint_NamesTheRemedy()
    {
        await _app.WaitAsync("sick", state => state.State == KnownResourceStates.Running);

        var result = await _app.App.ResourceCommands.ExecuteCommandAsync("sick", "reset", TestContext.Current.CancellationToken);

        Assert.False(result.Success);
        Assert.Contains("'sick' accepts calls only from its mesh. To call it from the app host, add WithExternal", result.Message);
    }

    [Fact]
    public async Task HttpHealthCheck_OfAClosedEndpoint_ReportsWhatTheAppAnswers()
    {
        var state = await _app.WaitAsync("sick", state => state.HealthReports.Count(report => report.Status == HealthStatus.Healthy) == 2);

        var reports = state.HealthReports.ToDictionary(report => report.Name);
        Assert.Equal(HealthStatus.Unhealthy, state.HealthStatus);
        Assert.Contains("GET /status/503 should return 200", reports["sick_http_/status/503_200_check"].Description);
        Assert.Equal(HealthStatus.Healthy, reports["sick_http_/status/401_401_check"].Status);
    }

    [Fact]
    public async Task Project_WithoutTheLibrary_IsUnhealthyAndSaysWhy()
    {
        var state = await _app.WaitAsync("plain", state => state.HealthReports.Any(report => report.Status == HealthStatus.Unhealthy));

        Assert.Contains("AddKonsulMesh()", Assert.Single(state.HealthReports).Description);
    }

    public sealed class Mesh : IAsyncLifetime
    {
        public TestApp App { get; } = new();

        public async ValueTask InitializeAsync()
        {
            var konsul = App.Builder.AddKonsul();
            var greeter = App.AddPython("greeter", "tcp").WithEndpoint(env: "PORT").WithKonsul(konsul);
            var greeting = App.Builder.AddConnectionString("greeting", ReferenceExpression.Create($"{greeter.GetEndpoint("tcp")}"));
            var api = App.AddRelay("api").WithKonsul(konsul).WithReplicas(2).WithHttpHealthCheck("/health").WithReference(greeting);
            var script = App.AddPython("script", "http").WithHttpEndpoint(env: "PORT").WithKonsul(konsul).WithReference(api);
            App.Builder.Configuration["ConnectionStrings:db"] = "Host=db.test";
            App.AddRelay("web")
                .WithKonsul(konsul)
                .WithReference(App.Builder.AddConnectionString("db"))
                .WithExternalHttpEndpoints()
                .WithReference(api)
                .WithReference(script.GetEndpoint("http"))
                .WaitFor(api);
            App.AddRelay("sick")
                .WithKonsul(konsul)
                .WithHttpHealthCheck("/status/503")
                .WithHttpHealthCheck("/status/401", 401)
                .WithHttpCommand("/reset", "Reset", commandName: "reset");
            App.AddRelay("plain").WithKonsul(konsul).WithEnvironment("WITHOUT_LIBRARY", "true");
            await App.StartAsync("greeter", "script", "web");
        }

        public ValueTask DisposeAsync() => App.DisposeAsync();
    }
}
