using System.Collections.Concurrent;
using Aspire.Hosting.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;
using Xunit.Sdk;
using Xunit.v3;

[assembly: Parallelization(Mode = ParallelMode.None)]

namespace AspireTests;

/// <summary>An app host that a test composes, on Aspire's orchestrator.</summary>
public sealed class TestApp : IAsyncDisposable
{
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    private readonly ConcurrentQueue<string> _log = new();
    private DistributedApplication? _app;

    public TestApp()
    {
        Builder = DistributedApplicationTestingBuilder.Create();
        Builder.Services.AddLogging(logging => logging.ClearProviders().AddProvider(new QueueLogger(_log)));
    }

    public static HttpClient Http { get; } = new(new SocketsHttpHandler { UseProxy = false });

    public static string Root { get; } = Path.GetFullPath(Path.Combine(Projects.Tests.ProjectPath, ".."));

    public IDistributedApplicationTestingBuilder Builder { get; }

    public DistributedApplication App => _app ?? throw new InvalidOperationException("The app is not started.");

    private string RecentLog => string.Join('\n', _log.TakeLast(200));

    public static bool IsHealthy(CustomResourceSnapshot state) => state.HealthStatus == HealthStatus.Healthy;

    /// <summary>Retries until the assertions hold.</summary>
    public static async Task EventuallyAsync(Func<Task> assertions)
    {
        using var deadline = new CancellationTokenSource(Patience);
        while (true)
        {
            try
            {
                await assertions();
                return;
            }
            catch (Exception) when (!deadline.IsCancellationRequested)
            {
                await Task.Delay(50);
            }
        }
    }

    public IResourceBuilder<ProjectResource> AddRelay(string name) =>
        Builder.AddProject<Projects.Relay>(name).WithHttpEndpoint().WithEnvironment("ASPNETCORE_ENVIRONMENT", "Development");

    public IResourceBuilder<ExecutableResource> AddPython(string name, string mode) =>
        Builder.AddExecutable(name, "python3", Path.Combine(Root, "Apps"), "-u", "relay.py", mode);

    public async Task StartAsync(params string[] healthy)
    {
        _app = await Builder.BuildAsync();
        await WithinPatienceAsync(_app.StartAsync());
        foreach (var resource in healthy)
        {
            await WaitAsync(resource, IsHealthy);
        }
    }

    public async Task<CustomResourceSnapshot> WaitAsync(string resource, Func<CustomResourceSnapshot, bool> condition)
    {
        CustomResourceSnapshot? last = null;
        await WithinPatienceAsync(App.ResourceNotifications.WaitForResourceAsync(resource, update => condition(last = update.Snapshot)));
        return last!;
    }

    public async Task<string> GetAsync(string resource, string path)
    {
        using var response = await Http.GetAsync(new Uri(App.GetEndpoint(resource, "http"), path));
        var body = await response.Content.ReadAsStringAsync();
        Assert.True(response.IsSuccessStatusCode, $"{resource} answered {path} with {response.StatusCode}: {body}\n{RecentLog}");
        return body;
    }

    /// <summary>Has a relay get the URL.</summary>
    /// <returns>The status, a space and the body.</returns>
    public Task<string> CallAsync(string relay, string url) => GetAsync(relay, $"/call?url={Uri.EscapeDataString(url)}");

    public ValueTask DisposeAsync() => Builder.DisposeAsync();

    private async Task WithinPatienceAsync(Task task)
    {
        try
        {
            await task.WaitAsync(Patience);
        }
        catch (TimeoutException)
        {
            throw new TimeoutException($"Timed out. The app host's log ends with:\n{RecentLog}");
        }
    }

    private sealed class QueueLogger(ConcurrentQueue<string> lines, string category = "") : ILoggerProvider, ILogger
    {
        public ILogger CreateLogger(string categoryName) => new QueueLogger(lines, categoryName);

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel logLevel, EventId id, TState state, Exception? error, Func<TState, Exception?, string> format) =>
            lines.Enqueue($"{category}: {format(state, error)} {error?.Message}");

        public void Dispose()
        {
        }
    }
}
