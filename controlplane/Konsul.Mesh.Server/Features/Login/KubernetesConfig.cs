using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Serialization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>The <c>Config</c> of an auth method of type <c>kubernetes</c>.</summary>
internal sealed class KubernetesConfig
{
    public string Host { get; init; } = "";

    /// <summary>PEM; empty for the system's roots.</summary>
    [JsonPropertyName("CACert")]
    public string CaCertificate { get; init; } = "";

    /// <summary>The token of an account that may create TokenReviews.</summary>
    [JsonPropertyName("ServiceAccountJWT")]
    public string ReviewerToken { get; init; } = "";

    /// <summary>Take the three above from the server's own pod.</summary>
    public bool InCluster { get; init; }

    /// <summary>A bearer token must be for one of these; empty for the API server's own audience.</summary>
    public ImmutableArray<string> Audiences { get; init; } = [];

    public bool VerifyPod { get; init; }

    /// <exception cref="FormatException">The configuration is invalid.</exception>
    public static KubernetesConfig Parse(string json)
    {
        try
        {
            var config = LoginJson.Default.KubernetesConfig.Decode(Encoding.UTF8.GetBytes(json));
            config.Validate();
            return config;
        }
        catch (Exception e) when (e is DecodeException or CryptographicException)
        {
            throw new FormatException(e.Message, e);
        }
    }

    private void Validate()
    {
        if (Audiences.Any(string.IsNullOrWhiteSpace))
            throw new FormatException("Audiences must not contain an empty string");
        if (InCluster)
        {
            // With a Host, the server would send its own token there.
            if (Host.Length + CaCertificate.Length + ReviewerToken.Length > 0)
                throw new FormatException("InCluster cannot be combined with Host, CACert or ServiceAccountJWT");
            return;
        }

        if (!Uri.TryCreate(Host, UriKind.Absolute, out var host) || (host.Scheme != Uri.UriSchemeHttps && !host.IsLoopback))
            throw new FormatException("Host must be the https URL of the Kubernetes API server");
        if (ReviewerToken.Length == 0)
            throw new FormatException("ServiceAccountJWT is missing");
        new X509Certificate2Collection().ImportPem(CaCertificate);
    }
}
