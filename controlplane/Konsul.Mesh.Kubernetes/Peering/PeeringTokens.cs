using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using k8s;
using k8s.Autorest;
using k8s.Models;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model.ConfigFiles;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Kubernetes.Peering;

/// <summary>
/// Moves peering tokens between Secrets and the servers. A token works once and a new one voids it, so what was done is recorded with
/// the Secret or the peering, where the next leader finds it.
/// </summary>
internal sealed class PeeringTokens(IKubernetes client, ServerClient server, string ns, string owner)
{
    /// <summary>In a peering's Meta, whose keys cannot contain a slash: the controller and the resource that made it.</summary>
    public const string OwnerKey = "konsul-owner";
    public const string ResourceKey = "konsul-resource";

    /// <summary>On an acceptor's Secret: what its token was generated for.</summary>
    private const string IssuedKey = "konsul.io/issued-for";

    /// <summary>In a dialed peering's Meta: the SHA-256 digest of the token that established it.</summary>
    private const string DigestKey = "konsul-token-digest";

    /// <param name="peering">Null if there is none yet.</param>
    public async Task<Problem?> AcceptAsync(PeeringResource acceptor, JsonNode? peering, CancellationToken cancellationToken)
    {
        var secret = await ReadSecretAsync(acceptor, cancellationToken);
        if (secret is not null && secret.OwnerReferences()?.Any(o => o.Kind == acceptor.Kind && o.Name == acceptor.Name) != true)
            return new("SecretConflict", $"the Secret {acceptor.SecretName} exists and does not belong to this resource");
        if (peering is not null && TokenIn(secret, acceptor).Length > 0 && secret.GetAnnotation(IssuedKey) == IssuedFor(peering))
            return null;

        var response = await server.PostAsync("/v1/peering/token", Request(acceptor), cancellationToken);
        peering = await server.GetAsync($"/v1/peering/{acceptor.Name}?consistent", cancellationToken);
        secret ??= new() { Metadata = new() { Name = acceptor.SecretName } };
        secret.SetAnnotation(IssuedKey, IssuedFor(peering));
        secret.Metadata.OwnerReferences =
        [
            new() { ApiVersion = KubernetesResources.ApiVersion, Kind = acceptor.Kind, Name = acceptor.Name, Uid = acceptor.Object.Uid() },
        ];
        secret.Data = new Dictionary<string, byte[]> { [acceptor.SecretKey] = Encoding.UTF8.GetBytes(response.TextAt("PeeringToken")!) };
        await (secret.ResourceVersion() is null
            ? client.CoreV1.CreateNamespacedSecretAsync(secret, ns, cancellationToken: cancellationToken)
            : client.CoreV1.ReplaceNamespacedSecretAsync(secret, secret.Name(), ns, cancellationToken: cancellationToken));
        return null;

        string IssuedFor(JsonNode? stored) =>
            $"{stored.TextAt("ID")}/{acceptor.Object.Uid()}/{acceptor.Object.Generation()}/{acceptor.Version}";
    }

    /// <param name="peering">Null if there is none yet. An existing one outlives its Secret.</param>
    public async Task<Problem?> DialAsync(PeeringResource dialer, JsonNode? peering, CancellationToken cancellationToken)
    {
        if (TokenIn(await ReadSecretAsync(dialer, cancellationToken), dialer) is not { Length: > 0 } token)
            return new("SecretNotFound", $"the Secret {dialer.SecretName} is missing or has no key \"{dialer.SecretKey}\"");
        var digest = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(token)));
        if (peering.TextAt("Meta", DigestKey) == digest)
            return null;

        var request = Request(dialer);
        request["PeeringToken"] = token;
        request["Meta"]![DigestKey] = digest;
        await server.PostAsync("/v1/peering/establish", request, cancellationToken);
        return null;
    }

    private static string TokenIn(V1Secret? secret, PeeringResource resource) =>
        secret?.Data?.TryGetValue(resource.SecretKey, out var token) == true ? UnicodeText.DecodeLossy(token).Trim() : "";

    private JsonObject Request(PeeringResource resource) => new()
    {
        ["PeerName"] = resource.Name,
        ["Meta"] = new JsonObject { [OwnerKey] = owner, [ResourceKey] = resource.Id },
    };

    private async Task<V1Secret?> ReadSecretAsync(PeeringResource resource, CancellationToken cancellationToken)
    {
        try
        {
            return await client.CoreV1.ReadNamespacedSecretAsync(resource.SecretName, ns, cancellationToken: cancellationToken);
        }
        catch (HttpOperationException e) when (e.Response.StatusCode == HttpStatusCode.NotFound)
        {
            return null;
        }
    }
}
