using System.Text.Json.Nodes;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>Verifies a service account token with a TokenReview and, if configured, the service that the token's pod claims.</summary>
internal sealed class KubernetesReview(KubernetesConfig config, KubernetesApi api)
{
    private const string ReviewPath = "/apis/authentication.k8s.io/v1/tokenreviews";
    private const string ServiceNameAnnotation = "konsul.io/service-name";
    private const string DefaultAccount = "default";

    /// <summary>Every field that binding rules can use.</summary>
    public static JsonObject Sample(KubernetesConfig config) => Identity("x", "x", "x", config.VerifyPod ? Pod("x", "x", "x", "x") : null);

    /// <exception cref="LoginRefusedException">The token or the pod's claim is invalid.</exception>
    /// <exception cref="KubernetesApiException">The API server gave no verdict.</exception>
    public async Task<JsonObject> VerifyAsync(string token, CancellationToken cancellationToken)
    {
        try
        {
            var user = await AuthenticateAsync(token, cancellationToken);
            if (Text(user?["username"]).Split(':') is not ["system", "serviceaccount", var ns, var account])
                throw new LoginRefusedException("the bearer token is not a service account token");
            var pod = config.VerifyPod ? await VerifyPodAsync(ns, account, user!["extra"], cancellationToken) : null;
            return Identity(ns, account, Text(user!["uid"]), pod);
        }
        catch (Exception e) when (e is InvalidOperationException or ArgumentException)
        {
            throw new KubernetesApiException("the Kubernetes API server sent a malformed response", e);
        }
    }

    private static JsonObject Identity(string ns, string name, string uid, JsonObject? pod)
    {
        var identity = new JsonObject { ["serviceaccount"] = new JsonObject { ["namespace"] = ns, ["name"] = name, ["uid"] = uid } };
        if (pod is not null)
            identity["pod"] = pod;
        return identity;
    }

    private static JsonObject Pod(string name, string uid, string node, string service) =>
        new() { ["name"] = name, ["uid"] = uid, ["node"] = node, ["service"] = service };

    private static string Text(JsonNode? node) => (string?)node ?? "";

    private static string AnnotatedName(JsonNode? resource) => Text(resource?["metadata"]?["annotations"]?[ServiceNameAnnotation]);

    private static bool Owns(JsonNode? account, string service) =>
        Text(account?["metadata"]?["name"]) == service || AnnotatedName(account) == service;

    private async Task<JsonNode?> AuthenticateAsync(string token, CancellationToken cancellationToken)
    {
        if (token.Length == 0)
            throw new LoginRefusedException("the bearer token is empty");
        var spec = new JsonObject { ["token"] = token };
        if (!config.Audiences.IsEmpty)
            spec["audiences"] = new JsonArray([.. config.Audiences.Select(audience => (JsonNode)audience)]);
        var review = new JsonObject { ["apiVersion"] = "authentication.k8s.io/v1", ["kind"] = "TokenReview", ["spec"] = spec };
        var status = (await api.SendAsync(config, ReviewPath, review, cancellationToken))!["status"];
        if ((bool?)status?["authenticated"] != true)
        {
            var detail = Text(status?["error"]) is { Length: > 0 } error ? $": {error}" : "";
            throw new LoginRefusedException($"the Kubernetes API server did not authenticate the bearer token{detail}");
        }

        // An authenticator that ignores audiences accepts the token without echoing one.
        var confirmed = status!["audiences"]?.AsArray().Select(Text) ?? [];
        return config.Audiences.IsEmpty || config.Audiences.Intersect(confirmed).Any()
            ? status["user"]
            : throw new LoginRefusedException($"the bearer token is not for the audience {string.Join(" or ", config.Audiences)}");
    }

    private async Task<JsonObject> VerifyPodAsync(string ns, string account, JsonNode? extra, CancellationToken cancellationToken)
    {
        var name = Text(extra?["authentication.kubernetes.io/pod-name"]?[0]);
        var uid = Text(extra?["authentication.kubernetes.io/pod-uid"]?[0]);
        if (name.Length == 0 || uid.Length == 0)
            throw new LoginRefusedException("the bearer token is not bound to a pod; use a projected service account token");
        var pod = await GetAsync(ns, $"pods/{Uri.EscapeDataString(name)}", cancellationToken);
        if (Text(pod?["metadata"]?["uid"]) != uid || Text(pod?["status"]?["phase"]) is "Succeeded" or "Failed")
            throw new LoginRefusedException($"pod {ns}/{name} was deleted or has finished");
        var (service, node) = (AnnotatedName(pod), Text(pod?["spec"]?["nodeName"]));
        if (service.Length == 0)
            return Pod(name, uid, node, "");
        if (await RefusalAsync(ns, account, service, cancellationToken) is { } reason)
            throw new LoginRefusedException($"pod {ns}/{name} cannot claim the service \"{JsonValues.Shown(service)}\": {reason}");
        return Pod(name, uid, node, QualifiedName.Of(ns, service));
    }

    /// <summary>An account owns its name and the one in its annotation. The default account may use any unowned name.</summary>
    private async Task<string?> RefusalAsync(string ns, string account, string service, CancellationToken cancellationToken)
    {
        if (Names.CheckName(service) is { } invalid)
            return $"the name {invalid}";
        if (service == account)
            return null;
        if (account != DefaultAccount)
        {
            var own = await GetAsync(ns, $"serviceaccounts/{Uri.EscapeDataString(account)}", cancellationToken);
            return Owns(own, service) ? null : $"it runs as the service account \"{account}\"";
        }

        var accounts = await GetAsync(ns, "serviceaccounts", cancellationToken)
            ?? throw new KubernetesApiException("the Kubernetes API server did not list the service accounts");
        var owners = accounts["items"]?.AsArray().Where(a => Owns(a, service)).Select(a => Text(a!["metadata"]!["name"])).ToList();
        return owners is [var owner, ..] && !owners.Contains(DefaultAccount) ? $"it belongs to the service account \"{owner}\"" : null;
    }

    private Task<JsonObject?> GetAsync(string ns, string path, CancellationToken cancellationToken) =>
        api.SendAsync(config, $"/api/v1/namespaces/{Uri.EscapeDataString(ns)}/{path}", null, cancellationToken);
}
