using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Injection;

/// <summary>The validated annotations of a pod, with the defaults of its namespace and the injector.</summary>
/// <param name="Redirect">Null when the pod has no sidecar or uses explicit upstreams only.</param>
internal sealed record PodSettings(
    string ServiceName, RedirectRules? Redirect, string LogLevel, int PreStopSeconds, SecretVolume? Secrets, WorkloadVolume Workload)
{
    private static readonly int[] ControlPorts = [SidecarDefaults.AdminPort, SidecarDefaults.HealthPort, SidecarDefaults.AgentPort];
    private static readonly int[] SidecarPorts = [SidecarDefaults.InboundPort, SidecarDefaults.OutboundPort, .. ControlPorts];
    private static readonly int[] LibraryPorts = [SidecarDefaults.InboundPort, SidecarDefaults.HealthPort];

    private static readonly string[] CaptureAnnotations =
    [
        Annotations.ExcludeInboundPorts, Annotations.ExcludeOutboundPorts, Annotations.ExcludeOutboundCidrs, Annotations.ExcludeUids,
        Annotations.UnlistedPorts,
    ];

    private static readonly string[] KnownAnnotations =
    [
        .. CaptureAnnotations, Annotations.Inject, Annotations.InjectAgent, Annotations.MeshEnabled, Annotations.Status,
        Annotations.ServiceName, Annotations.ServicePort, Annotations.ServiceTags, Annotations.Upstreams, Annotations.TransparentProxy,
        Annotations.MutualTlsMode, Annotations.PreStopSeconds, Annotations.ProxyLogLevel, Annotations.ProxyCpuRequest,
        Annotations.ProxyCpuLimit, Annotations.ProxyMemoryRequest, Annotations.ProxyMemoryLimit, Annotations.Secrets,
        Annotations.HookToken, Annotations.Proxyless, Annotations.SpiffeSocket, Annotations.Library, Annotations.LibraryContainer,
        Annotations.CaptureForbiddenBy, Annotations.RequestIdleTimeout, Annotations.AppSourceAddress, GuardAnnotation.Key,
        GuardAnnotation.UnjudgedKey, .. SecretVolume.Settings,
    ];

    /// <summary>The sidecar's user ID.</summary>
    public required int User { get; init; }

    /// <summary>Null unless the app runs the mesh itself.</summary>
    public required LibrarySettings? Library { get; init; }

    public required string? CaptureForbiddenBy { get; init; }

    /// <summary>As written; null for the sidecar's default.</summary>
    public required string? RequestIdleTimeout { get; init; }

    /// <summary>Null for the sidecar's default.</summary>
    public required string? AppSourceAddress { get; init; }

    public bool IsProxyless => Workload.HasXds;

    public static PodSettings Read(JsonObject pod, InjectionContext context, InjectorConfig config, List<string> warnings)
    {
        var keys = (pod.At("metadata", "annotations") as JsonObject ?? []).Select(annotation => annotation.Key);
        warnings.AddRange(keys.Where(key => key.StartsWith("konsul.io/", StringComparison.Ordinal)).Except(KnownAnnotations)
            .Select(key => $"unknown annotation {DisplayText.Of(key)} is ignored"));
        var workload = WorkloadVolume.Read(pod);
        var library = LibrarySettings.Read(pod, warnings);
        if (library is null)
            CheckPorts(pod, workload.HasXds ? ControlPorts : SidecarPorts, "the sidecar");
        else
            CheckPorts(pod, LibraryPorts, "the library");
        if (pod.Annotation(Annotations.MutualTlsMode) is { } mode)
            InjectorConfig.OneOf(Annotations.MutualTlsMode, mode, ["strict", "permissive"]);
        if (pod.Annotation(GuardAnnotation.UnjudgedKey) is { } unjudged)
        {
            InjectorConfig.OneOf(GuardAnnotation.UnjudgedKey, unjudged, [GuardedVersions.ReleaseUnjudged, GuardedVersions.HoldUnjudged]);
            if (GuardAnnotation.Parse(pod.Annotation(GuardAnnotation.Key)) is null)
                warnings.Add($"{GuardAnnotation.UnjudgedKey} has no effect without {GuardAnnotation.Key}");
        }

        if (pod.Annotation(Annotations.UnlistedPorts) is { } unlisted && AnnotationValues.Switch(unlisted) is null)
            throw AnnotationValues.Invalid(Annotations.UnlistedPorts, unlisted, "must be true or false");

        var user = SidecarUser.Choose(pod, context, warnings);
        var capture = new CapturePolicy(IsOn: false);
        if (workload.HasXds)
            CheckProxyless(pod, warnings);
        else if (library is null)
            capture = ReadCapture(pod, context, config, warnings);
        var redirect = capture.IsOn ? Rules(pod, context, user) : null;
        return new PodSettings(
            ServiceIdentity.Choose(pod, context),
            redirect,
            InjectorConfig.OneOf(
                Annotations.ProxyLogLevel, pod.Annotation(Annotations.ProxyLogLevel) ?? config.LogLevel, InjectorConfig.LogLevels),
            pod.Annotation(Annotations.PreStopSeconds) is not { } text ? config.PreStopSeconds
            : Unsigned(text) is <= InjectorConfig.MaxPreStopSeconds and var seconds ? (int)seconds
            : throw AnnotationValues.Invalid(
                Annotations.PreStopSeconds, text, $"must be between 0 and {InjectorConfig.MaxPreStopSeconds}"),
            SecretVolume.Read(pod, warnings),
            workload)
        {
            User = user,
            Library = library,
            CaptureForbiddenBy = capture.ForbiddenBy,
            RequestIdleTimeout = workload.HasXds ? null : ReadIdleTimeout(pod),
            AppSourceAddress = workload.HasXds ? null : ReadAppSource(pod),
        };
    }

    private static string? ReadIdleTimeout(JsonObject pod)
    {
        var text = pod.Annotation(Annotations.RequestIdleTimeout);
        return text is null || (GoDuration.TryParse(text, out var timeout) && timeout.TotalSeconds >= 1 && timeout.TotalHours <= 24)
            ? text
            : throw AnnotationValues.Invalid(Annotations.RequestIdleTimeout, text, "must be a duration between 1s and 24h");
    }

    private static string? ReadAppSource(JsonObject pod)
    {
        if (pod.Annotation(Annotations.AppSourceAddress) is not { } text)
            return null;
        var isLoopback = IPAddress.TryParse(text, out var address) && address.AddressFamily == AddressFamily.InterNetwork
            && IPAddress.IsLoopback(address);
        const string Rule = "must be an IPv4 loopback address such as 127.0.0.6, or system";
        return isLoopback || text == "system" ? text : throw AnnotationValues.Invalid(Annotations.AppSourceAddress, text, Rule);
    }

    /// <summary>Refuses the annotations without which the app would fail or be exposed, and warns of the other inert ones.</summary>
    private static void CheckProxyless(JsonObject pod, List<string> warnings)
    {
        if (AnnotationValues.List(pod.Annotation(Annotations.Upstreams)) is not [])
            throw new InjectionException($"{Annotations.Upstreams}: a proxyless pod has no local ports; dial xds:///SERVICE instead");
        if (AnnotationValues.Switch(pod.Annotation(Annotations.UnlistedPorts)) == false)
            throw new InjectionException($"{Annotations.UnlistedPorts}: a proxyless pod cannot close ports; use a NetworkPolicy");
        foreach (var port in AnnotationValues.List(pod.Annotation(Annotations.ExcludeInboundPorts)))
            _ = PodSpec.AppPort(pod, Annotations.ExcludeInboundPorts, port);

        var inert = CaptureAnnotations.Concat([Annotations.HookToken, Annotations.RequestIdleTimeout, Annotations.AppSourceAddress])
            .Where(key => key != Annotations.ExcludeInboundPorts && pod.Annotation(key) is not null).ToList();
        if (AnnotationValues.IsOn(pod, Annotations.TransparentProxy))
            inert.Add(Annotations.TransparentProxy);
        if (pod.Annotation(Annotations.MutualTlsMode) == "permissive")
            inert.Add(Annotations.MutualTlsMode);
        warnings.AddRange(inert.Select(key => $"{key} has no effect in a proxyless pod"));
    }

    private static CapturePolicy ReadCapture(JsonObject pod, InjectionContext context, InjectorConfig config, List<string> warnings)
    {
        const string Key = Annotations.TransparentProxy;
        var setting = pod.Annotation(Key) ?? context.Namespace.Annotation(Key) ?? context.Namespace.Label(Key);
        var capture = CapturePolicy.Of(setting, context.Namespace.Label(CapturePolicy.PodSecurityLabel), config)
            ?? throw AnnotationValues.Invalid(Key, setting!, "must be true or false");
        if (capture.ForbiddenBy is { } level)
        {
            warnings.Add(
                $"Pod Security \"{level}\" forbids NET_ADMIN, so traffic is not captured; declare upstreams in {Annotations.Upstreams}, "
                + "or install the CNI plugin");
        }

        if (!capture.IsOn)
        {
            var inert = CaptureAnnotations.Where(key => pod.Annotation(key) is not null);
            warnings.AddRange(inert.Select(key => $"{key} has no effect without transparent proxy"));
        }

        return capture;
    }

    private static RedirectRules Rules(JsonObject pod, InjectionContext context, int sidecarUser)
    {
        SidecarUser.RequireExclusive(pod, context, sidecarUser);
        return new RedirectRules((uint)sidecarUser, SidecarDefaults.InboundPort, SidecarDefaults.OutboundPort)
        {
            OpenInboundPorts =
                [SidecarDefaults.HealthPort, .. Each(Annotations.ExcludeInboundPorts, (key, item) => PodSpec.AppPort(pod, key, item))],
            OpenOutboundPorts = Each(Annotations.ExcludeOutboundPorts, (key, item) =>
                AnnotationValues.Port(item) ?? throw AnnotationValues.Invalid(key, item, "must be a port between 1 and 65535")),
            OpenNetworks = Each(Annotations.ExcludeOutboundCidrs, (key, item) =>
                RedirectRules.ParseNetwork(item) ?? throw AnnotationValues.Invalid(key, item, "must be an IP address or a CIDR block")),
            OpenUsers = Each(Annotations.ExcludeUids, (key, item) =>
                Unsigned(item) ?? throw AnnotationValues.Invalid(key, item, "must be a user ID")),
        };

        T[] Each<T>(string key, Func<string, string, T> parse) =>
            [.. AnnotationValues.List(pod.Annotation(key)).Select(item => parse(key, item))];
    }

    /// <summary>The containers of a pod share one network namespace, so each port can have one listener.</summary>
    /// <param name="member">What listens on <paramref name="meshPorts"/>.</param>
    private static void CheckPorts(JsonObject pod, int[] meshPorts, string member)
    {
        var owners = meshPorts.ToDictionary(port => (long)port, _ => member);
        var library = LibraryContainer.Find(pod);
        foreach (var container in PodSpec.AppContainers(pod))
        {
            var appPorts = PodSpec.TcpPorts(container).Where(port => container != library || !LibraryContainer.IsOwnPort(port));
            foreach (var port in appPorts.Select(p => p.NumberAt("containerPort")).OfType<long>())
                AddAppPort(port, $"container {container.TextAt("name")}");
        }

        if (pod.Annotation(Annotations.ServicePort) is { } servicePort)
            AddAppPort(PodSpec.AppPort(pod, Annotations.ServicePort, servicePort), Annotations.ServicePort);
        var upstreams = UpstreamAnnotation.Parse(pod.Annotation(Annotations.Upstreams), Names.DefaultNamespace);
        foreach (var port in upstreams.Select(upstream => upstream.LocalBindPort))
        {
            if (owners.TryGetValue(port, out var owner))
                throw new InjectionException($"{Annotations.Upstreams}: local port {port} is already used by {owner}");
        }

        void AddAppPort(long port, string owner) => owners[port] = meshPorts.Any(reserved => reserved == port)
            ? throw new InjectionException(
                $"{owner} uses port {port}, but {member} listens on {string.Join(", ", meshPorts.Order())}")
            : owner;
    }

    private static uint? Unsigned(string text) =>
        uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var n) ? n : null;
}
