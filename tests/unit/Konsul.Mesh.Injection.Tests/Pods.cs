using System.Text.Json.Nodes;

namespace Konsul.Mesh.Injection.Tests;

/// <summary>Builds Kubernetes objects from JSON fragments, in which ' stands for ".</summary>
internal static class Pods
{
    public static JsonObject Json(string text) => JsonNode.Parse(text.Replace('\'', '"'))!.AsObject();

    public static JsonObject Pod(string metadata = "", string spec = "", string container = "") => Json(
        "{'metadata':{" + Join("'generateName':'web-'", metadata) + "},'spec':{"
        + Join("'containers':[{" + Join("'name':'app'", container) + "}]", spec) + "}}");

    public static JsonObject Annotated(string key, string value, string container = "") =>
        Pod($"'annotations':{{'konsul.io/{key}':'{value}'}}", container: container);

    public static JsonObject Resource(string name, string metadata = "") =>
        Json("{'metadata':{" + Join($"'name':'{name}'", metadata) + "}}");

    public static JsonObject Injected(this JsonObject pod, InjectionContext? context = null, InjectorConfig? config = null)
    {
        PodInjector.Inject(pod, context ?? new(), config ?? new());
        return pod;
    }

    public static string Refusal(this JsonObject pod, InjectionContext? context = null) =>
        Assert.Throws<InjectionException>(() => pod.Injected(context)).Message;

    public static JsonObject App(this JsonObject pod) => pod.ObjectsAt("spec", "containers").First();

    public static JsonObject Sidecar(this JsonObject pod) => PodSpec.Sidecar(pod)!;

    public static IEnumerable<string?> InitNames(this JsonObject pod) =>
        pod.ObjectsAt("spec", "initContainers").Select(c => c.TextAt("name"));

    public static string? Flag(this JsonObject pod, string name) => pod.Sidecar()["args"]!.AsArray().Select(argument => (string)argument!)
        .SingleOrDefault(argument => argument.StartsWith($"--{name}=", StringComparison.Ordinal))?[(name.Length + 3)..];

    public static void AssertJson(string expected, JsonNode? actual) =>
        Assert.True(JsonNode.DeepEquals(Json(expected), actual), actual?.ToJsonString());

    private static string Join(string first, string rest) => rest.Length == 0 ? first : $"{first},{rest}";
}
