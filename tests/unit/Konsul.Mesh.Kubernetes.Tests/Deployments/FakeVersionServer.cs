using System.Net;
using System.Text.Json;
using System.Web;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Rollouts;

namespace Konsul.Mesh.Kubernetes.Tests.Deployments;

public enum Servers
{
    Up,
    Down,
    Hanging,
}

/// <summary>GET /v1/mesh/versions in memory.</summary>
internal sealed class FakeVersionServer : HttpMessageHandler
{
    private GuardedVersion[] _versions = [];
    private int _queries;

    public Servers State { get; set; }

    public int Queries => Volatile.Read(ref _queries);

    public void Set(string version, string state, RolloutReport? rollout = null, string service = "prod/api") => _versions =
    [
        .. _versions.Where(other => (other.Service, other.Version) != (service, version)),
        new() { Service = service, Version = version, State = state, Rollout = rollout },
    ];

    /// <summary>Says that the versions have an instance, and whether any other instance serves.</summary>
    public void SetLastResort(bool isLastResort) =>
        _versions = [.. _versions.Select(version => version with { Instances = 1, LastResort = isLastResort })];

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        Interlocked.Increment(ref _queries);
        if (State == Servers.Hanging)
            await new TaskCompletionSource().Task.WaitAsync(cancellationToken);
        var name = HttpUtility.ParseQueryString(request.RequestUri!.Query)["version"];
        var found = _versions.Where(version => version.Version == name).ToList();
        var (status, text) = State switch
        {
            Servers.Up => (HttpStatusCode.OK, JsonSerializer.Serialize(found, MeshJson.Default.IReadOnlyListGuardedVersion)),
            _ => throw new HttpRequestException("Connection refused"),
        };
        return new HttpResponseMessage(status) { Content = new StringContent(text) };
    }
}
