using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Text.Json.Nodes;
using Aspire.Hosting.Testing;

namespace AspireTests;

/// <summary>The starter as a user runs it.</summary>
public sealed class StarterTests(ITestOutputHelper output)
{
    private static readonly string Starter = Path.Combine(TestApp.Root, "Starter");

    [Theory]
    [InlineData("*.csproj", 2)]
    [InlineData("*.cs", 5)]
    [InlineData("*.json", 0)]
    public void Starter_NeedsTwoPackagesAndFiveLines(string pattern, int expected)
    {
        var lines =
            from file in Directory.EnumerateFiles(Starter, pattern, SearchOption.AllDirectories)
            where !file.Split(Path.DirectorySeparatorChar).Any(folder => folder is "bin" or "obj")
            from line in File.ReadLines(file)
            where line.Contains("konsul", StringComparison.OrdinalIgnoreCase)
            select line;

        Assert.Equal(expected, lines.Count());
    }

    [Theory]
    [InlineData("https")]
    [InlineData("http")]
    public async Task DotnetRun_WithTheDashboard_ServesTheWeatherThroughTheMeshAndCleansUp(string profile)
    {
        var temporary = Directory.CreateTempSubdirectory();
        var abandoned = temporary.CreateSubdirectory("konsul-aspire-killed").FullName;
        File.WriteAllText(Path.Combine(abandoned, "app-host.lock"), "0");
        var start = new ProcessStartInfo("dotnet", ["run", "--no-build", "--launch-profile", profile])
        {
            WorkingDirectory = Path.Combine(Starter, "AppHost"),
            RedirectStandardOutput = true,
            Environment = { ["TMPDIR"] = temporary.FullName },
        };
        var log = new ConcurrentQueue<string?>();
        var clock = Stopwatch.StartNew();
        using var appHost = Process.Start(start)!;
        appHost.OutputDataReceived += (_, line) => log.Enqueue(line.Data);
        appHost.BeginOutputReadLine();
        try
        {
            var weather = $"{UrlsOf("Web", profile)[0]}/weather";
            await TestApp.EventuallyAsync(async () => Assert.Contains("<p>Drizzle</p>", await TestApp.Http.GetStringAsync(weather)));
            output.WriteLine($"The first page came {clock.Elapsed.TotalSeconds:0.0} s after dotnet run.");

            // With the profile https, the front end redirects from its last URL to its first.
            using var page = await TestApp.Http.GetAsync($"{UrlsOf("Web", profile)[^1]}/weather");
            Assert.Equal(weather, $"{page.RequestMessage!.RequestUri}");

            foreach (var closed in UrlsOf("ApiService", profile))
            {
                await AssertClosedAsync($"{closed}/weatherforecast");
            }

            Assert.False(Directory.Exists(abandoned));
            Assert.Single(temporary.GetDirectories("konsul*"));
            clock.Restart();
            await Command.RunAsync("sh", "-c", $"kill {ChildOf(appHost)}");
            await appHost.WaitForExitAsync().WaitAsync(TestApp.Patience);
            output.WriteLine($"It stopped in {clock.Elapsed.TotalSeconds:0.0} s.");
            Assert.Empty(temporary.GetDirectories("konsul*"));

            // Aspire stops the apps after the app host has exited, and the other profile uses one of the same ports.
            foreach (var url in UrlsOf("Web", profile))
            {
                await TestApp.EventuallyAsync(() => AssertClosedAsync($"{url}/weather"));
            }
        }
        catch
        {
            output.WriteLine(string.Join('\n', log));
            throw;
        }
        finally
        {
            appHost.Kill(entireProcessTree: true);
        }
    }

    [Fact]
    public async Task Weather_WithoutTheReference_Gets403()
    {
        await using var app = new TestApp();
        var konsul = app.Builder.AddKonsul();
        var api = app.Builder.AddProject<Projects.Starter_ApiService>("apiservice").WithKonsul(konsul).WithHttpHealthCheck("/health");
        app.Builder.AddProject<Projects.Starter_Web>("webfrontend")
            .WithKonsul(konsul)
            .WithExternalHttpEndpoints()
            .WithHttpHealthCheck("/health")
            .WaitFor(api);
        await app.StartAsync("webfrontend");

        using var page = await TestApp.Http.GetAsync(new Uri(app.App.GetEndpoint("webfrontend", "http"), "/weather"));

        Assert.Equal(HttpStatusCode.InternalServerError, page.StatusCode);
        Assert.Contains("403 (Forbidden)", await page.Content.ReadAsStringAsync());
    }

    [Fact]
    public async Task HttpsRedirection_InAProjectWithTheHttpsProfile_SparesChecksAndCallsFromTheMesh()
    {
        await using var app = new TestApp();
        var konsul = app.Builder.AddKonsul();
        var relay = app.AddRelay("relay").WithKonsul(konsul).WithExternalHttpEndpoints();
        var closed = app.Builder.AddProject<Projects.Starter_Web>("closed", "https").WithKonsul(konsul).WithHttpHealthCheck("/health");
        var open = app.Builder.AddProject<Projects.Starter_Web>("open", "https").WithKonsul(konsul).WithExternalHttpEndpoints();
        closed.WithEndpoint("http", endpoint => endpoint.Port = null).WithEndpoint("https", endpoint => endpoint.Port = null);
        relay.WithReference(closed).WithReference(open);
        await app.StartAsync("closed", "open", "relay");

        Assert.Equal("200 Healthy", await app.CallAsync("relay", "https+http://closed/health"));
        Assert.Equal("200 Healthy", await app.CallAsync("relay", "https+http://open/health"));
        Assert.Equal("200 Healthy", await app.CallAsync("relay", "http://open/health"));
    }

    [Fact]
    public async Task SecondAppHost_LeavesTheDataOfARunningOne()
    {
        await using var first = new TestApp();
        first.Builder.AddKonsul();
        await first.StartAsync("konsul");
        var server = await first.WaitAsync("konsul", state => state.EnvironmentVariables.Length > 0);
        var data = server.EnvironmentVariables.Single(variable => variable.Name == "KONSUL_DATA_DIR").Value;

        await using var second = new TestApp();
        second.Builder.AddKonsul();
        await second.StartAsync("konsul");

        Assert.NotEmpty(Directory.GetFileSystemEntries(data!));
    }

    [Fact]
    public async Task TestingBuilder_OfTheStartersAppHost_RunsTheMesh()
    {
        await using var builder = await DistributedApplicationTestingBuilder.CreateAsync<Projects.Starter_AppHost>();
        await using var app = await builder.BuildAsync();
        await app.StartAsync().WaitAsync(TestApp.Patience);
        await app.ResourceNotifications.WaitForResourceHealthyAsync("webfrontend").WaitAsync(TestApp.Patience);

        using var client = app.CreateHttpClient("webfrontend");

        Assert.Contains("<p>Drizzle</p>", await client.GetStringAsync("/weather"));
    }

    private static async Task AssertClosedAsync(string url)
    {
        var refusal = await Assert.ThrowsAsync<HttpRequestException>(() => TestApp.Http.GetAsync(url));
        Assert.Equal(HttpRequestError.ConnectionError, refusal.HttpRequestError);
    }

    /// <summary><c>dotnet run</c> does not pass on a signal. A terminal sends it to the app host too.</summary>
    private static string ChildOf(Process parent) =>
        string.Concat(Directory.GetDirectories($"/proc/{parent.Id}/task").Select(thread => File.ReadAllText($"{thread}/children")));

    private static string[] UrlsOf(string project, string profile)
    {
        var settings = JsonNode.Parse(File.ReadAllText(Path.Combine(Starter, project, "Properties", "launchSettings.json")))!;
        return settings["profiles"]![profile]!["applicationUrl"]!.GetValue<string>().Split(';');
    }
}
