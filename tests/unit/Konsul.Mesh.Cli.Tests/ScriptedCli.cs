using System.Net;
using System.Text;
using Konsul.Mesh.Cli.Startup;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Cli.Tests;

/// <summary>Runs konsulctl without sockets, on a clock that skips its pauses. Config lists are empty; the rest is scripted.</summary>
/// <param name="script">JSON, "STATUS text", or one of the constants. The last response repeats.</param>
internal sealed class ScriptedCli(params string[] script) : HttpMessageHandler
{
    public const string Reset = "reset", Hang = "hang", CtrlC = "ctrl-c", HiddenProxies = "hidden proxies";
    public const string LacksFeature = "503 The feature is not available";
    public const string OldServer = "404 Invalid URL path: not a recognized HTTP API endpoint";

    private readonly ManualTimeProvider _time = new();
    private Func<Task>? _interrupt;

    public List<(string Line, string Body)> Requests { get; } = [];

    /// <summary>The stored service-defaults.</summary>
    public string Defaults { get; init; } = "[]";

    /// <summary>The responses to lists of guarded versions, which are not among the requests. The last one repeats.</summary>
    public string[] Versions { get; init; } = ["[]"];

    public List<string> VersionRequests { get; } = [];

    public bool IsTerminal { get; init; }

    public string FileText { get; init; } = "Kind: service-defaults\nName: api\nProtocol: http\n";

    /// <param name="command">FILE stands for a file with <see cref="FileText"/>.</param>
    public async Task<CliRun> RunAsync(string command)
    {
        using var folder = new TemporaryFolder();
        using var interrupt = new CancellationTokenSource();
        using MemoryStream output = new(), error = new();
        _interrupt = interrupt.CancelAsync;
        await File.WriteAllTextAsync(folder.File("api.yaml"), FileText);
        var environment = new CliEnvironment(new Dictionary<string, string>(), Stream.Null, output, error, null)
        {
            Time = new SkippingTime(_time),
            Transport = this,
            IsErrorTerminal = IsTerminal,
        };
        var code = await KonsulCtl.RunAsync(
            [.. command.Split(' ').Select(word => word == "FILE" ? folder.File("api.yaml") : word)], environment, interrupt.Token);
        return new CliRun(code, Encoding.UTF8.GetString(output.ToArray()), Encoding.UTF8.GetString(error.ToArray()));
    }

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var line = $"{request.Method} {request.RequestUri!.PathAndQuery}";
        if (line.StartsWith("GET /v1/config/", StringComparison.Ordinal))
            return new() { Content = new StringContent(line.Contains("/service-defaults", StringComparison.Ordinal) ? Defaults : "[]") };
        var listsVersions = line.StartsWith("GET /v1/mesh/versions", StringComparison.Ordinal);
        var response = listsVersions
            ? Versions[Math.Min(VersionRequests.Count, Versions.Length - 1)]
            : script[Math.Min(Requests.Count, script.Length - 1)];
        if (listsVersions)
            VersionRequests.Add(line);
        else
            Requests.Add((line, request.Content is null ? "" : await request.Content.ReadAsStringAsync(cancellationToken)));
        if (response == Reset)
            throw new HttpRequestException("connection reset");
        if (response == Hang)
            _time.Advance(TimeSpan.FromSeconds(10));
        if (response == CtrlC)
            await _interrupt!();
        cancellationToken.ThrowIfCancellationRequested();
        if (response == HiddenProxies)
            return new() { Content = new StringContent("[]"), Headers = { { "X-Konsul-All-Proxies-Hidden", "true" } } };
        if (response == LacksFeature)
        {
            return new(HttpStatusCode.ServiceUnavailable)
            {
                Content = new StringContent(response[4..]),
                Headers = { { "X-Konsul-Error-Code", "feature-unavailable" } },
            };
        }

        return int.TryParse(response.Split(' ')[0], out var status)
            ? new((HttpStatusCode)status) { Content = new StringContent(response[4..]) }
            : new() { Content = new StringContent(response) };
    }

    private sealed class SkippingTime(ManualTimeProvider time) : TimeProvider
    {
        public override long TimestampFrequency => time.TimestampFrequency;

        public override long GetTimestamp() => time.GetTimestamp();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = time.CreateTimer(callback, state, dueTime, period);
            if (dueTime <= TimeSpan.FromSeconds(1))
                time.Advance(dueTime);
            return timer;
        }
    }
}
