using System.Net;
using System.Text.Json.Nodes;
using k8s;
using k8s.Autorest;
using k8s.Models;
using Konsul.Mesh.Telemetry.Conditions;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Secrets;

/// <summary>
/// Fills the Secrets that the chart renders without data, so that two renderings are equal. An annotation says what each is to hold.
/// Generated data is immutable and never replaced.
/// </summary>
/// <param name="names">Copies come after their sources.</param>
internal sealed class SecretGenerator(IKubernetes client, string ns, IReadOnlyList<string> names, TimeProvider time, ILogger log)
{
    private const string ContentAnnotation = "konsul.io/generate";

    /// <summary>Makes a Secret a copy of others' tokens: KEY=SECRET, separated by commas.</summary>
    private const string SourcesAnnotation = "konsul.io/copy-tokens";

    private const int MaxServers = 7;

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(2);

    /// <summary>It polls, because a Role cannot allow the cluster-wide watch of an informer.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(15);

    private readonly Condition _failing = new(log, "secrets", Condition.RemoveCause);

    /// <param name="report">Takes why a Secret has no data, or null once all have.</param>
    public async Task RunAsync(Action<string?> report, CancellationToken stopping)
    {
        string? lastProblem = null;
        while (!stopping.IsCancellationRequested)
        {
            var problem = await FillAllAsync(stopping);
            if (problem is not null && problem != lastProblem && !stopping.IsCancellationRequested)
                log.LogWarning("Cannot fill every Secret, retrying: {Reason}", problem);
            _failing.Update(problem);
            report(lastProblem = problem);
            await Task.Delay(problem is null ? Interval : RetryInterval, time, stopping)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Null if the object does not exist.</summary>
    private static async Task<T?> FindAsync<T>(Task<T> reading)
        where T : class
    {
        try
        {
            return await reading;
        }
        catch (HttpOperationException e) when (e.Response.StatusCode == HttpStatusCode.NotFound)
        {
            return null;
        }
    }

    private static byte[]? ValueOf(V1Secret? secret, string key) => secret?.Data?.TryGetValue(key, out var value) == true ? value : null;

    /// <returns>The first problem, or null. A problem with one Secret does not hold up the others.</returns>
    private async Task<string?> FillAllAsync(CancellationToken cancellationToken)
    {
        string? first = null;
        foreach (var name in names)
        {
            string? problem;
            try
            {
                problem = await ReadAsync(name, cancellationToken) is { } secret
                    ? await FillAsync(secret, cancellationToken)
                    : "it does not exist; upgrade or sync the release";
            }
            catch (Exception e) when (e is HttpOperationException or HttpRequestException or IOException or OperationCanceledException)
            {
                problem = e.Message;
            }

            first ??= problem is null ? null : $"Secret {name}: {problem}";
        }

        return first;
    }

    /// <returns>Why it cannot be filled, or null.</returns>
    private async Task<string?> FillAsync(V1Secret secret, CancellationToken cancellationToken)
    {
        if (secret.GetAnnotation(SourcesAnnotation) is { } sources)
            return await CopyAsync(secret, sources, cancellationToken);
        if (secret.Data is { Count: > 0 })
            return null;

        var content = secret.GetAnnotation(ContentAnnotation);
        if (content == "kek" && await FindOlderClaimAsync(secret, cancellationToken) is { } claim)
        {
            return $"the claim {claim} is older than the Secret, and a new key cannot decrypt the CA on that volume: "
                + "restore the Secret, set kek.existingSecret, or delete the servers' claims to start over";
        }

        var data = content switch
        {
            "kek" => SecretData.EncryptionKey(),
            "join" => SecretData.Password("token"),
            "token" => SecretData.AclToken(),
            "redis" => SecretData.Password("password"),
            "tls" => SecretData.ServerCertificate(ns, time.GetUtcNow()),
            _ => null,
        };
        if (data is null)
            return $"it has no data, and {ContentAnnotation} does not say what to generate";
        await WriteAsync(secret, data, isImmutable: true, cancellationToken);
        return null;
    }

    private async Task<string?> CopyAsync(V1Secret secret, string sources, CancellationToken cancellationToken)
    {
        var data = new Dictionary<string, byte[]>();
        foreach (var pair in sources.Split(','))
        {
            if (pair.Split('=') is not [var key, var source])
                return $"{SourcesAnnotation} must have the form KEY=SECRET";
            if (ValueOf(await ReadAsync(source, cancellationToken), "token") is not { } token)
                return $"the Secret {source} has no key \"token\"";
            data[key] = token;
        }

        if (data.Any(wanted => !wanted.Value.AsSpan().SequenceEqual(ValueOf(secret, wanted.Key))))
            await WriteAsync(secret, data, isImmutable: false, cancellationToken);
        return null;
    }

    /// <summary>An installation creates its Secrets before its StatefulSet, so an older claim is from an earlier one.</summary>
    private async Task<string?> FindOlderClaimAsync(V1Secret secret, CancellationToken cancellationToken)
    {
        foreach (var name in Enumerable.Range(0, MaxServers).Select(server => $"data-konsul-server-{server}"))
        {
            var claim = await FindAsync(
                client.CoreV1.ReadNamespacedPersistentVolumeClaimAsync(name, ns, cancellationToken: cancellationToken));
            if (claim?.CreationTimestamp() < secret.CreationTimestamp())
                return name;
        }

        return null;
    }

    private Task<V1Secret?> ReadAsync(string name, CancellationToken cancellationToken) =>
        FindAsync(client.CoreV1.ReadNamespacedSecretAsync(name, ns, cancellationToken: cancellationToken));

    /// <summary>Fails if the Secret has changed since it was read, so data that someone else has written stays.</summary>
    private async Task WriteAsync(V1Secret secret, Dictionary<string, byte[]> data, bool isImmutable, CancellationToken cancellationToken)
    {
        var patch = new JsonObject
        {
            ["metadata"] = new JsonObject { ["resourceVersion"] = secret.ResourceVersion() },
            ["immutable"] = isImmutable,
            ["data"] = new JsonObject(data.Select(item => KeyValuePair.Create(item.Key, (JsonNode?)Convert.ToBase64String(item.Value)))),
        };
        await client.CoreV1.PatchNamespacedSecretAsync(
            new V1Patch(patch.ToJsonString(), V1Patch.PatchType.MergePatch), secret.Name(), ns, cancellationToken: cancellationToken);
        log.LogInformation("Filled the Secret {Secret}.", secret.Name());
    }
}
