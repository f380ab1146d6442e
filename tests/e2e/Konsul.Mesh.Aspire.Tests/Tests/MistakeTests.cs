namespace AspireTests;

/// <summary>Mistakes in an app host stop it before anything runs, with their cause.</summary>
public sealed class MistakeTests : IAsyncDisposable
{
    private readonly TestApp _app = new();

    public ValueTask DisposeAsync() => _app.DisposeAsync();

    [Fact]
    public async Task Reference_FromOutsideTheMeshToAClosedProject_NamesBothRemedies()
    {
        var api = _app.AddRelay("api").WithKonsul(_app.Builder.AddKonsul());
        _app.AddRelay("web").WithReference(api);

        var error = await Assert.ThrowsAsync<DistributedApplicationException>(() => _app.StartAsync());

        Assert.Equal(
            "'web' references 'api', which accepts calls only from its mesh. " +
            "Call WithKonsul on 'web', or mark an endpoint of 'api' as external.",
            error.Message);
    }

    [Fact]
    public async Task WithKonsul_UnknownEndpoint_NamesIt()
    {
        _app.AddPython("script", "http").WithHttpEndpoint().WithKonsul(_app.Builder.AddKonsul(), "grpc");

        var error = await Assert.ThrowsAsync<DistributedApplicationException>(() => _app.StartAsync());

        Assert.Equal("WithKonsul names the endpoint 'grpc', which 'script' lacks.", error.Message);
    }

    [Fact]
    public void WithKonsul_EndpointOfADotnetProject_IsRefused()
    {
        var api = _app.Builder.AddDotnetProject("api", Path.Combine(TestApp.Root, "Apps", "Relay", "Relay.csproj"));

        var error = Assert.Throws<ArgumentException>(() => api.WithKonsul(_app.Builder.AddKonsul(), "http"));

        Assert.StartsWith("All HTTP endpoints of a project are in the mesh", error.Message);
    }

    [Fact]
    public void WithKonsul_Twice_IsRefused()
    {
        var konsul = _app.Builder.AddKonsul();
        var api = _app.AddRelay("api").WithKonsul(konsul);

        Assert.Contains("'api' is already in a mesh", Assert.Throws<InvalidOperationException>(() => api.WithKonsul(konsul)).Message);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(65536)]
    public void AddKonsul_PortOutOfRange_IsRefused(int port) =>
        Assert.Equal("port", Assert.Throws<ArgumentOutOfRangeException>(() => _app.Builder.AddKonsul(port: port)).ParamName);
}
