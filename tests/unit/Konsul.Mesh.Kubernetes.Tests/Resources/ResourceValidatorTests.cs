using System.Text.Json.Nodes;
using Konsul.Mesh.Kubernetes.Resources;
using Konsul.Mesh.Kubernetes.Webhooks;
using static Konsul.Mesh.Kubernetes.Tests.Resources.ResourceHarness;

namespace Konsul.Mesh.Kubernetes.Tests.Resources;

public sealed class ResourceValidatorTests
{
    private const string Parent = "parentRefs: [{group: '', kind: Service, name: api}]";
    private const string Web = "sources: [{name: web, action: allow}]";

    [Theory]
    [InlineData("ServiceIntentions", "{destination: {name: a}, sources: [{name: b, action: deny}, {name: c}]}",
        "spec.sources[1].action must be")]
    [InlineData("ServiceIntentions", "{destination: {name: a}, sources: [{name: b, action: deny, partition: x}]}",
        "spec.sources[0].partition")]
    [InlineData("ServiceIntentions", "{destination: {name: a}}", "spec.sources: At least one source")]
    [InlineData("ServiceIntentions", $"{{{Web}}}", "spec.destination.name is required")]
    [InlineData("ServiceIntentions", $"{{destination: {{name: 'a b'}}, {Web}}}", "spec.destination.name \"prod/a b\" may contain only")]
    [InlineData("ServiceIntentions", $"{{destination: {{name: staging/api}}, {Web}}}", "spec.destination.name")]
    [InlineData("ServiceIntentions", $"{{destination: {{name: a, namespace: staging}}, {Web}}}",
        "spec.destination.namespace: only resources in")]
    [InlineData("ServiceIntentions", $"{{destination: {{name: '*', namespace: '*'}}, {Web}}}",
        "spec.destination.namespace: only resources in")]
    [InlineData("ServiceDefaults", "{namespace: default}", "spec.namespace: only resources in namespace konsul-system")]
    [InlineData("ServiceDefaults", "{mutualTLSMode: off-ish}", "spec.mutualTLSMode must be one of strict, permissive")]
    [InlineData("ServiceRouter", "{routes: [{match: {http: {pathRegex: '('}}}]}", "spec.routes[0].match.http.pathRegex ")]
    [InlineData("ServiceRouter", "{routes: [{destination: {requestTimeout: soon}}]}", "spec.routes[0].destination.requestTimeout")]
    [InlineData("ServiceSplitter", "{splits: [{weight: 90}]}", "spec.splits: the sum of all split weights must be 100")]
    [InlineData("ProxyDefaults", "{}", "metadata.namespace: ProxyDefaults affects the whole mesh and must be in namespace konsul-system")]
    [InlineData("TerminatingGateway", "{}", "metadata.namespace: ")]
    [InlineData("HTTPRoute", "{parentRefs: [{kind: Service, name: api}]}", "spec.parentRefs[0].group: must be \"\"")]
    public async Task InvalidResource_IsDeniedWithItsField(string kind, string spec, string message) =>
        Assert.Contains(message, await DenialAsync(kind, spec));

    [Theory]
    [InlineData("{sessionPersistence: {type: Cookie}}", "sessionPersistence: is not supported")]
    [InlineData("{retry: {backoff: soon}}", "retry.backoff: must be a duration")]
    [InlineData("{filters: [{type: CORS, cors: {allowOrigins: [a.example]}}]}", "filters[0].cors: contains \"a.example")]
    [InlineData("{filters: [{type: RequestRedirect, requestRedirect: {port: 1}}], backendRefs: [{name: a, port: 1}]}",
        "backendRefs[0]: cannot be")]
    [InlineData("{filters: [{type: RequestHeaderModifier, requestHeaderModifier: {remove: ['a b']}}]}",
        "filters[0].requestHeaderModifier: \"a b\"")]
    [InlineData("{backendRefs: [{name: a}]}", "backendRefs[0].port: is required")]
    [InlineData("{backendRefs: [{name: a, port: 1, weight: -1}]}", "backendRefs[0].weight: must be between")]
    [InlineData("{backendRefs: [{name: a, port: 1, filters: [{type: URLRewrite}]}]}", "backendRefs[0].filters[0].type: ")]
    [InlineData("{matches: [{}, {headers: [{name: a, value: b}, {type: RegularExpression, name: b, value: '('}]}]}",
        "matches[1].headers[1]: ")]
    [InlineData("{matches: [{path: {value: a}}]}", "matches[0].path.value: doesn't start with '/'")]
    [InlineData("{matches: 3}", "matches: must be a list")]
    [InlineData("{timeouts: {request: 1s, backendRequest: 2s}}", "timeouts.backendRequest: ")]
    public async Task UnsupportedRule_IsDeniedWithItsField(string rule, string message) =>
        Assert.StartsWith($"spec.rules[0].{message}", await DenialAsync("HTTPRoute", $"{{{Parent}, rules: [{rule}]}}"));

    [Fact]
    public async Task SingletonWithAnotherName_IsDenied() =>
        Assert.StartsWith("metadata.name: invalid name (\"api\"), only \"mesh\"", await DenialAsync("Mesh", "{}", Release));

    [Fact]
    public async Task ReservedName_IsOnlyForTheReleaseNamespace()
    {
        Assert.StartsWith("spec.name: only resources in", await DenialAsync("ServiceDefaults", "{name: mesh-gateway}", "default"));
        Assert.Null(await DenialAsync("ServiceDefaults", "{name: mesh-gateway, namespace: default}", Release));
    }

    [Theory]
    [InlineData("{parentRefs: [{name: gateway}], rules: [{filters: [{type: CORS}]}]}")]
    [InlineData("{parentRefs: [{name: gateway}, {group: '', kind: Service, name: api}], hostnames: [a.example]}")]
    public async Task WhatIsMeantForAGateway_IsAllowed(string spec) => Assert.Null(await DenialAsync("HTTPRoute", spec));

    [Fact]
    public async Task UpdateThatKeepsAnInvalidSpec_IsAllowed() => Assert.Null(await DenialAsync("ServiceSplitter", "{}", unchanged: true));

    [Fact]
    public async Task SettingWithoutEffect_IsAllowedWithAWarning()
    {
        var result = await ValidateAsync("ServiceDefaults", "{protocol: tcp, localRequestTimeoutMs: 5}", "prod", unchanged: false);

        Assert.Null(result.Message);
        Assert.StartsWith("LocalRequestTimeoutMs has no effect", Assert.Single(result.Warnings), StringComparison.Ordinal);
    }

    private static async Task<string?> DenialAsync(string kind, string spec, string ns = "prod", bool unchanged = false) =>
        (await ValidateAsync(kind, spec, ns, unchanged)).Message;

    private static Task<AdmissionResult> ValidateAsync(string kind, string spec, string ns, bool unchanged)
    {
        var resource = new JsonObject { ["metadata"] = new JsonObject { ["name"] = "api" }, ["spec"] = Spec(spec) };
        var group = ResourceKind.All.Single(k => k.Name == kind).Type.Group;
        var request = new AdmissionRequest(
            unchanged ? "UPDATE" : "CREATE", group, kind, ns, "api", resource, unchanged ? resource : null, false);
        return new ResourceValidator(Release, new(new(), isEnabled: true)).ValidateAsync(request, CancellationToken.None);
    }
}
