using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Injection;

/// <summary>The request to judge each generation of a resource, or each version of a Deployment, by its calls.</summary>
/// <param name="Duration">Null for the servers' default.</param>
/// <param name="Error">Why the value is invalid.</param>
public sealed record GuardAnnotation(string? Duration = null, string? Error = null)
{
    /// <summary>Also the type of the readiness gate, and of the condition, that hold a pod.</summary>
    public const string Key = "konsul.io/guard";

    /// <summary>On a pod template, what becomes of a version that had too few calls to be judged: "release" or "hold".</summary>
    public const string UnjudgedKey = "konsul.io/guard-unjudged";

    private static readonly TimeSpan MaxDuration = TimeSpan.FromMinutes(30);
    private static readonly TimeSpan DefaultDuration = TimeSpan.FromSeconds(60);

    /// <summary>How long the servers watch.</summary>
    public TimeSpan Length => Duration is null ? DefaultDuration : GoDuration.Parse(Duration);

    /// <summary>Null if the object is not guarded. The shortest duration depends on the servers' settings, so they check it.</summary>
    public static GuardAnnotation? Parse(string? value) => value?.Trim().ToLowerInvariant() switch
    {
        null or "false" => null,
        "true" => new(),
        var text when GoDuration.TryParse(text, out var duration) && duration > TimeSpan.Zero && duration <= MaxDuration => new(text),
        _ => new(Error: $"annotation {Key} must be \"true\", \"false\" or a duration of up to 30m, not \"{DisplayText.Of(value)}\""),
    };
}
