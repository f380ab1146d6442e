using System.Text.Json.Nodes;

namespace Konsul.Mesh.Injection;

/// <summary>The requests and limits of the injected containers, adjusted to what the namespace's LimitRanges and quotas admit.</summary>
internal static class SidecarResources
{
    /// <summary>Needed is the limit when the namespace demands one and nothing else gives it.</summary>
    private static readonly (string Name, string RequestKey, string LimitKey, decimal Needed)[] Compute =
    [
        ("cpu", Annotations.ProxyCpuRequest, Annotations.ProxyCpuLimit, 0.25m),
        ("memory", Annotations.ProxyMemoryRequest, Annotations.ProxyMemoryLimit, 128 << 20),
    ];

    public static void Validate(JsonObject resources)
    {
        foreach (var (kind, values) in resources)
        {
            if (kind is not ("requests" or "limits") || values is not (JsonObject or null))
                throw new InjectionException($"resources.{kind}: expected only the objects requests and limits");
            foreach (var (name, value) in values as JsonObject ?? [])
            {
                var quantity = Read($"resources.{kind}.{name}", value is null ? null : value.TextAt() ?? "");
                if (quantity > Quantity.Parse(resources.TextAt("limits", name)))
                    throw new InjectionException($"resources.requests.{name} exceeds resources.limits.{name}");
            }
        }
    }

    public static JsonObject For(JsonObject pod, InjectionContext context, InjectorConfig config)
    {
        // With pod-level resources the containers share the pod's budget, which their own requests must not exceed.
        var defaults = pod.At("spec", "resources") is JsonObject { Count: > 0 } ? [] : config.Resources;
        var resources = new JsonObject();
        foreach (var (kind, values) in defaults)
        {
            foreach (var (name, value) in (values as JsonObject ?? []).Where(v => v.Value is not null))
                resources.EnsureObject(kind)[name] = value.TextAt();
        }

        foreach (var (name, requestKey, limitKey, needed) in Compute)
        {
            var (ownRequest, ownLimit) = (Read(requestKey, pod.Annotation(requestKey)), Read(limitKey, pod.Annotation(limitKey)));
            if (ownRequest > ownLimit)
                throw new InjectionException($"{requestKey} exceeds {limitKey}");
            var request = ownRequest ?? AtMost(Quantity.Parse(defaults.TextAt("requests", name)), ownLimit);
            var usualLimit = Quantity.Parse(defaults.TextAt("limits", name));
            var limit = ownLimit ?? AtLeast(AtMost(usualLimit, AtLeast(RoomFor(name, request, pod, context), needed)), request);
            (request, limit) = Fit(name, request, limit, needed, context);
            if (request is not null)
                resources.EnsureObject("requests")[name] = Quantity.Format(name, request.Value);
            if (limit is not null)
                resources.EnsureObject("limits")[name] = Quantity.Format(name, limit.Value);
        }

        return resources;
    }

    /// <summary>The highest limit that neither raises the request nor gets the pod refused; null if the LimitRanges set none.</summary>
    private static decimal? RoomFor(string name, decimal? request, JsonObject pod, InjectionContext context)
    {
        var ofApp = pod.ObjectsAt("spec", "containers").Sum(container => Quantity.Parse(container.TextAt("resources", "limits", name)));
        var byPod = RangeValues(context, "Pod", "max", name).Min() - ofApp;
        var byRatio = RangeValues(context, "Container", "maxLimitRequestRatio", name).Min() * request;
        return AtMost(byPod ?? byRatio, byRatio);
    }

    private static (decimal? Request, decimal? Limit) Fit(
        string name, decimal? request, decimal? limit, decimal needed, InjectionContext context)
    {
        var (min, max) = (Values("Container", "min").Max(), Values("Container", "max").Min());
        var ratio = Values("Container", "maxLimitRequestRatio").Min();
        var needsLimit = (max ?? ratio ?? Values("Pod", "max").Min()) is not null || HasQuota($"limits.{name}");
        limit ??= AtLeast(Values("Container", "default").Min() ?? (needsLimit ? needed : null), request);
        if (min is not null || HasQuota($"requests.{name}") || HasQuota(name))
            request ??= limit ?? needed;
        (request, limit) = (AtMost(AtLeast(request, min), max), AtMost(AtLeast(limit, min), max));
        return (ratio >= 1 ? AtLeast(request, limit / ratio) : request, limit);

        IEnumerable<decimal?> Values(string type, string field) => RangeValues(context, type, field, name);
        bool HasQuota(string key) => context.ResourceQuotas.Any(quota => quota.At("spec", "hard", key) is not null);
    }

    private static IEnumerable<decimal?> RangeValues(InjectionContext context, string type, string field, string name) =>
        context.LimitRanges.SelectMany(range => range.ObjectsAt("spec", "limits"))
            .Where(range => range.TextAt("type") == type)
            .Select(range => Quantity.Parse(range.TextAt(field, name)));

    private static decimal? AtLeast(decimal? value, decimal? min) => value < min ? min : value;

    private static decimal? AtMost(decimal? value, decimal? max) => value > max ? max : value;

    private static decimal? Read(string key, string? text) =>
        text is null ? null : Quantity.Parse(text) ?? throw AnnotationValues.Invalid(key, text, "must be a quantity such as 250m or 128Mi");
}
