using System.Net;
using System.Net.Security;
using System.Text;
using System.Text.Json.Nodes;
using k8s;
using k8s.Autorest;
using k8s.Models;
using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Net;
using Konsul.Mesh.Telemetry.Conditions;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Webhooks;

/// <summary>
/// Keeps the serving certificate in the shared Secret and its CAs in the webhook configurations. Every replica runs it; resource versions
/// settle their races.
/// </summary>
internal sealed class CertificateManager(IKubernetes client, string ns, ReadinessCondition ready, TimeProvider time, ILogger log)
{
    private const string SecretName = "konsul-webhook-tls";
    private const string Group = "admissionregistration.k8s.io";

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(500);
    private static readonly (string Plural, string Name)[] Configurations =
        [("mutatingwebhookconfigurations", "konsul-injector"), ("validatingwebhookconfigurations", "konsul-validator")];

    private readonly TaskCompletionSource _loaded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Condition _failing = new(log, "background-job", Condition.RemoveCause);
    private volatile SslStreamCertificateContext? _serving;
    private CertificateSet? _known;
    private string? _knownVersion;

    /// <summary>Null until <see cref="Loaded"/> completes.</summary>
    public SslStreamCertificateContext? Serving => _serving;

    public Task Loaded => _loaded.Task;

    private string Host => $"konsul-controller.{ns}.svc";

    public async Task RunAsync(CancellationToken cancellation)
    {
        for (var failures = 0; !cancellation.IsCancellationRequested;)
        {
            try
            {
                await SyncAsync(cancellation);
                failures = 0;
                _failing.Clear();
            }
            catch (Exception e)
            {
                // A replica that is ready stays so through an outage of the API server, which will need it first thing.
                if (!ready.IsMet)
                    ready.NotMet(e.Message);
                _failing.Fail($"Syncing the webhook certificate fails: {e.Message}");
                if (++failures % 120 == 3 && !cancellation.IsCancellationRequested)
                    log.LogWarning("Syncing the webhook certificate failed, retrying: {Reason}", e.Message);
            }

            await Task.Delay(failures == 0 ? Interval : RetryInterval, time, cancellation)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public async Task SyncAsync(CancellationToken cancellation)
    {
        // Read before the Secret, so that a patch with an outdated bundle fails on its resource version.
        var configurations = await Task.WhenAll(Configurations.Select(c => ReadAsync(c.Plural, c.Name, cancellation)));
        var secret = await client.CoreV1.ReadNamespacedSecretAsync(SecretName, ns, cancellationToken: cancellation);
        var stored = secret.ResourceVersion() == _knownVersion ? _known : CertificateSet.Read(secret.Data, Host);
        var isPublished = stored is not null && configurations.All(configuration => HasBundle(configuration, stored));
        var set = CertificateSet.Plan(stored, _known, isPublished, Host, time.GetUtcNow());
        if (set != stored)
        {
            secret.Data = set.ToData();
            secret = await client.CoreV1.ReplaceNamespacedSecretAsync(secret, SecretName, ns, cancellationToken: cancellation);
        }

        Use(set, secret.ResourceVersion());
        foreach (var ((plural, name), configuration) in Configurations.Zip(configurations).Where(c => !HasBundle(c.Second, set)))
        {
            try
            {
                await PatchAsync(plural, name, configuration, set, cancellation);
            }
            catch (HttpOperationException e) when (e.Response.StatusCode != HttpStatusCode.Conflict)
            {
                if (!Trusts(configuration, set.Current))
                    ready.NotMet($"cannot set the caBundle of {name}");
                throw;
            }
        }

        ready.Met();
    }

    private static string Encode(CertificateSet set) => Convert.ToBase64String(Encoding.UTF8.GetBytes(set.Bundle));

    private static IEnumerable<string> Bundles(JsonObject? configuration) =>
        configuration.ObjectsAt("webhooks").Select(webhook => webhook.TextAt("clientConfig", "caBundle") ?? "");

    private static bool HasBundle(JsonObject? configuration, CertificateSet set) => Bundles(configuration).All(Encode(set).Equals);

    private static bool Trusts(JsonObject? configuration, WebhookCertificate certificate) => Bundles(configuration)
        .All(bundle => Encoding.UTF8.GetString(Convert.FromBase64String(bundle)).Contains(certificate.Pem, StringComparison.Ordinal));

    private void Use(CertificateSet set, string version)
    {
        if (set.Current != _known?.Current)
        {
            _serving = TlsCertificate.CreateContext(
                PemText.ReadCertificate(set.Current.Pem, set.Current.KeyPem));
            log.LogInformation("Serving webhooks with a certificate that expires at {Expires:u}.", set.Current.Expires);
        }

        (_known, _knownVersion) = (set, version);
        _loaded.TrySetResult();
    }

    /// <summary>Null if the configuration is not installed.</summary>
    private async Task<JsonObject?> ReadAsync(string plural, string name, CancellationToken cancellation)
    {
        try
        {
            return await client.CustomObjects.GetClusterCustomObjectAsync<JsonObject>(Group, "v1", plural, name, cancellation);
        }
        catch (HttpOperationException e) when (e.Response.StatusCode == HttpStatusCode.NotFound)
        {
            return null;
        }
    }

    private async Task PatchAsync(string plural, string name, JsonObject? configuration, CertificateSet set, CancellationToken cancellation)
    {
        JsonArray patch =
        [
            JsonPatch.Operation(JsonPatch.Add, "/metadata/resourceVersion", configuration.TextAt("metadata", "resourceVersion")),
            .. Bundles(configuration)
                .Select((_, i) => JsonPatch.Operation(JsonPatch.Add, $"/webhooks/{i}/clientConfig/caBundle", Encode(set))),
        ];
        await client.CustomObjects.PatchClusterCustomObjectAsync(
            new V1Patch(patch.ToJsonString(), V1Patch.PatchType.JsonPatch), Group, "v1", plural, name, cancellationToken: cancellation);
        log.LogInformation("Updated the caBundle of {Name}.", name);
    }
}
