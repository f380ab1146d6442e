using System.Text.Json.Nodes;

namespace Konsul.Mesh.Injection;

/// <summary>Builds the items of a container's env.</summary>
internal static class EnvironmentVariable
{
    public static JsonObject Of(string name, string value) => new() { ["name"] = name, ["value"] = value };

    public static JsonObject FromField(string name, string path) => From(name, "fieldRef", new() { ["fieldPath"] = path });

    public static JsonObject FromSecret(string name, string secret, string key) =>
        From(name, "secretKeyRef", new() { ["name"] = secret, ["key"] = key });

    private static JsonObject From(string name, string kind, JsonObject source) =>
        new() { ["name"] = name, ["valueFrom"] = new JsonObject { [kind] = source } };
}
