using System.Globalization;
using System.Text.Json.Nodes;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.ConfigFiles;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Cli.ConfigFiles;

/// <summary>Validates the resources that konsul-controller reads and that are not config entries, each by itself.</summary>
internal static class ControllerResources
{
    public static bool Includes(ConfigNode node) =>
        (node.Find("apiVersion")?.Text?.Split('/')[0], KubernetesResources.ForeignKind(node))
        is (RouteParser.Group, "HTTPRoute" or "GRPCRoute" or "ReferenceGrant") or ("konsul.io", not null) or (_, "KonsulCluster");

    /// <param name="skipped">Called with the line and a message for each part that the controller would not apply.</param>
    /// <returns>False for a route that belongs to another controller.</returns>
    /// <exception cref="ConfigFileException">The resource is invalid.</exception>
    public static bool Validate(ConfigNode node, Action<int, string> skipped)
    {
        SpecNode Field(string name) => new(node.Find(name)?.ToJson((json, key, value) => json[key] = value), name);
        try
        {
            var (kind, metadata, spec) = (Field("kind").Required, Field("metadata"), Field("spec"));
            _ = metadata["generateName"].Text ?? metadata["name"].Required;
            var json = spec.Json as JsonObject ?? throw spec.Error(spec.IsSet ? "must be an object" : "is required");
            switch (kind, Field("apiVersion").Required.Split('/')[0])
            {
                case ("KonsulCluster", _):
                    Field("apiVersion").OneOf(KubernetesResources.ApiVersion);
                    ResourceSchema.Validate(spec, "konsulclusters.yaml");
                    foreach (var message in ClusterRules.Unapplied(json))
                        skipped(LineOf(node, message.Split(':')[0]), message);
                    return true;
                case ("PeeringAcceptor" or "PeeringDialer", "konsul.io"):
                    Field("apiVersion").OneOf(KubernetesResources.ApiVersion);
                    if (PeeredName.CheckPeer(metadata["name"].Required) is { } badName)
                        throw metadata["name"].Error(badName);

                    // Both kinds have the same spec.
                    ResourceSchema.Validate(spec, "peeringdialers.yaml");
                    return true;
                case (RouteFilterParser.Kind, RouteFilterParser.Group):
                    Field("apiVersion").OneOf(KubernetesResources.ApiVersion);
                    RouteFilterParser.Parse(spec, metadata["namespace"].Text ?? "default");
                    return true;
                case ("ReferenceGrant", RouteParser.Group):
                    ReferenceGrant.Validate(spec);
                    return true;
                case (_, RouteParser.Group) when RouteSpec.ServiceParents(json) is [var parent, ..]:
                    // Without a namespace in the file, kubectl chooses one.
                    var ns = metadata["namespace"].Text ?? parent["namespace"]?.ToString() ?? "default";
                    RouteParser.Parse(kind == "GRPCRoute", ns, json);
                    return true;
                case (_, RouteParser.Group):
                    if (spec["parentRefs"].Items.Select(p => p["name"].Required).ToList() is [] && !spec["useDefaultGateways"].IsSet)
                        throw spec["parentRefs"].Error("is required");
                    if (RouteSpec.GatewayParents("", json).Count > 0)
                        return ValidateForGateway(node, kind, json, skipped);
                    skipped(node.Line, $"the {kind} has no parent of kind Service or Gateway, so the mesh ignores it");
                    return false;
                default:
                    throw Field("kind").Error($"{DisplayText.Of(kind)} is not a konsul.io resource");
            }
        }
        catch (SpecException e)
        {
            throw new ConfigFileException(LineOf(node, e.Path), e.Message);
        }
    }

    /// <summary>Only warns, because the Gateway may be another controller's.</summary>
    private static bool ValidateForGateway(ConfigNode node, string kind, JsonObject spec, Action<int, string> skipped)
    {
        string? error;
        try
        {
            error = RouteParser.ParseForGateway(kind == "GRPCRoute", "default", spec).InvalidRule?.Message;
        }
        catch (SpecException e)
        {
            error = e.Message;
        }

        if (error is not null)
            skipped(LineOf(node, error.Split(':')[0]), $"on a Konsul Mesh Gateway, {error}");
        return error is null;
    }

    /// <summary>The line of a field, or of its nearest parent.</summary>
    private static int LineOf(ConfigNode node, string path)
    {
        foreach (var step in path.Split(['.', '[', ']'], StringSplitOptions.RemoveEmptyEntries))
        {
            var isIndex = int.TryParse(step, CultureInfo.InvariantCulture, out var index);
            if ((isIndex ? node.Items?.ElementAtOrDefault(index) : node.Find(step)) is not { } child)
                break;
            node = child;
        }

        return node.Line;
    }
}
