using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Konsul.Mesh.Cli.Commands.Migrate.Ingress;

/// <summary>The annotations that send some requests of another Ingress to this one's backend.</summary>
internal sealed class Canary
{
    private readonly int _weight;
    private readonly int _total;

    public Canary(NginxSettings annotations)
    {
        _total = Math.Max(100, annotations.Number("canary-weight-total") ?? 0);
        _weight = Math.Min(_total, annotations.Number("canary-weight") ?? 0);
        if (annotations.Text("canary-by-header") is { } header)
        {
            if (annotations.Text("canary-by-header-value") is { } value)
                Selectors.Add((HeaderMatch(header, "Exact", value), true));
            else if (annotations.Text("canary-by-header-pattern") is { } pattern)
                Selectors.Add((HeaderMatch(header, "RegularExpression", $".*(?:{pattern}).*"), true));
            else
                AddAlwaysAndNever(word => HeaderMatch(header, "Exact", word));
        }

        if (annotations.Text("canary-by-cookie") is { } cookie)
            AddAlwaysAndNever(word => HeaderMatch("Cookie", "RegularExpression", $"(.*[;,] *)?{Regex.Escape(cookie)}={word}([;,].*)?"));
    }

    /// <summary>The header matches that decide before the weight does, in the order in which they are tried.</summary>
    public List<(JsonObject Header, bool IsForCanary)> Selectors { get; } = [];

    public static JsonObject HeaderMatch(string name, string type, string value) =>
        new() { ["type"] = type, ["name"] = name, ["value"] = value };

    /// <returns>The backendRefs of the requests that no selector takes.</returns>
    public JsonArray Split(Backend main, Backend canary) => new(main.ToJson(_total - _weight), canary.ToJson(_weight));

    private void AddAlwaysAndNever(Func<string, JsonObject> matchOf)
    {
        Selectors.Add((matchOf("always"), true));
        Selectors.Add((matchOf("never"), false));
    }
}
