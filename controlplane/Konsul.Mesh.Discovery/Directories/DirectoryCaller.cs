using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.State;

namespace Konsul.Mesh.Discovery.Directories;

/// <summary>A transparent proxy in one state view, as far as its directory depends on it.</summary>
internal sealed class DirectoryCaller
{
    public DirectoryCaller(StateView view, OutboundSpec spec, ReadAccess? access, ResourceCache cache)
    {
        (View, Spec, Access) = (view, spec, access);
        Upstreams = view.Config.Defaults(spec.Service)?.UpstreamConfig;
        Profile = (spec.IsPod, spec.RoutesByHost, spec.IsInProcess, spec.Options.Cluster, spec.GatewayMode, Upstreams?.Defaults);
        ProfileHash = Profile.GetHashCode();
        Visibility = new ServiceVisibility(view, spec.Service, access, spec.Options, cache);
    }

    public StateView View { get; }

    public OutboundSpec Spec { get; }

    public ReadAccess? Access { get; }

    public UpstreamDefaults? Upstreams { get; }

    /// <summary>The settings that apply to every service.</summary>
    public (bool IsPod, bool RoutesByHost, bool IsInProcess, string Cluster, string GatewayMode, UpstreamSettings? Defaults) Profile
    {
        get;
    }

    public int ProfileHash { get; }

    public ServiceVisibility Visibility { get; }

    public UpstreamSettings? OverrideOf(string service) => Upstreams?.Overrides.FirstOrDefault(o => o.Key() == service);
}
