using k8s.Models;
using Konsul.Mesh.Formats.GatewayApi;

namespace Konsul.Mesh.Kubernetes.Gateways;

/// <summary>The namespaces from which a listener takes routes, or a Gateway takes ListenerSets.</summary>
internal static class NamespaceFilter
{
    /// <param name="own">The namespace of the resource that has the field.</param>
    /// <param name="choices">The values that <c>from</c> may have, with its default first.</param>
    /// <returns>A test of a namespace, given its name and, if that is known, the object.</returns>
    /// <exception cref="SpecException">The field is invalid.</exception>
    public static Func<string, V1Namespace?, bool> Read(SpecNode namespaces, string own, params string[] choices) =>
        namespaces.Only("from", "selector")["from"].OneOf(choices) switch
        {
            "All" => (_, _) => true,
            "Same" => (ns, _) => ns == own,
            "Selector" => ReadSelector(namespaces["selector"]),
            _ => (_, _) => false,
        };

    private static Func<string, V1Namespace?, bool> ReadSelector(SpecNode selector)
    {
        if (!selector.IsSet)
            throw selector.Error("is required");

        List<(string Key, string Operator, string?[] Values)> terms =
        [
            .. selector.Only("matchLabels", "matchExpressions")["matchLabels"].Map.Select(l => (l.Key, "In", (string?[])[l.Value])),
            .. selector["matchExpressions"].Items.Select(term => (
                term["key"].Required, term["operator"].OneOf("In", "NotIn", "Exists", "DoesNotExist"),
                term["values"].Items.Select(value => value.Text).ToArray())),
        ];
        return (_, ns) => ns is not null && terms.TrueForAll(term => term.Operator switch
        {
            "In" => term.Values.Contains(ns.GetLabel(term.Key)),
            "NotIn" => !term.Values.Contains(ns.GetLabel(term.Key)),
            "Exists" => ns.GetLabel(term.Key) is not null,
            _ => ns.GetLabel(term.Key) is null,
        });
    }
}
