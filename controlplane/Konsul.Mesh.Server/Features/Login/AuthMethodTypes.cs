using System.Text.Json.Nodes;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>The types of auth methods that there are.</summary>
internal static class AuthMethodTypes
{
    private const string Jwt = "jwt";
    private const string Kubernetes = "kubernetes";

    /// <summary>What binding rules of the method can ask for, with something in every place.</summary>
    /// <exception cref="FormatException">The type is not known, or its configuration is wrong.</exception>
    public static JsonObject Sample(AclAuthMethod method) => method.Type switch
    {
        Jwt => JwtVerifier.Sample(JwtConfig.Parse(method.Config)),
        Kubernetes => KubernetesReview.Sample(KubernetesConfig.Parse(method.Config)),
        _ => throw new FormatException($"unknown auth method type \"{JsonValues.Shown(method.Type)}\": expected jwt or kubernetes"),
    };

    /// <summary>Who the bearer is.</summary>
    /// <exception cref="LoginRefusedException">Nothing is proven.</exception>
    /// <exception cref="FormatException">The configuration is one of another program.</exception>
    /// <exception cref="KubernetesApiException">The API server could not be asked.</exception>
    public static async Task<JsonObject> ProveAsync(
        AclAuthMethod method, string bearer, KubernetesApi kubernetes, DateTimeOffset now, CancellationToken cancellationToken) =>
        method.Type == Kubernetes
            ? await new KubernetesReview(KubernetesConfig.Parse(method.Config), kubernetes)
                .VerifyAsync(bearer, cancellationToken).ConfigureAwait(false)
            : JwtVerifier.Verify(bearer, JwtConfig.Parse(method.Config), now);
}
