namespace Konsul.Mesh.Injection;

/// <summary>Whether a pod with a sidecar has its traffic captured.</summary>
/// <param name="ForbiddenBy">The Pod Security level, if that is the only reason why it is not.</param>
public readonly record struct CapturePolicy(bool IsOn, string? ForbiddenBy = null)
{
    public const string PodSecurityLabel = "pod-security.kubernetes.io/enforce";

    /// <param name="setting">The value of <see cref="Annotations.TransparentProxy"/> on the pod or else on its namespace.</param>
    /// <param name="podSecurity">The namespace's <see cref="PodSecurityLabel"/>.</param>
    /// <returns>Null if the setting is neither true nor false.</returns>
    public static CapturePolicy? Of(string? setting, string? podSecurity, InjectorConfig config)
    {
        if (setting is not null)
            return AnnotationValues.Switch(setting) is { } isOn ? new CapturePolicy(isOn) : null;

        var isForbidden = config.TransparentProxy && !config.Cni && podSecurity is "baseline" or "restricted";
        return isForbidden ? new CapturePolicy(false, podSecurity) : new CapturePolicy(config.TransparentProxy);
    }
}
