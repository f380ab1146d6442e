namespace Konsul.Mesh.Cli.Commands.Migrate.Ingress;

/// <summary>What a migration tells its user. A subject is a resource of the input, such as "Ingress prod/shop".</summary>
/// <param name="ignored">The settings whose loss the user has accepted, each as SETTING or NAMESPACE/NAME:SETTING.</param>
internal sealed class IngressReport(IReadOnlyList<string> ignored)
{
    private readonly HashSet<string> _ignored =
        [.. ignored.Select(name => name.Replace(SourceIngress.Prefix, "", StringComparison.Ordinal))];
    private readonly HashSet<string> _refused = [];
    private readonly List<string> _notes = [];
    private readonly List<string> _warnings = [];
    private readonly List<string> _errors = [];

    public bool HasErrors => _errors.Count > 0;

    public void Note(string subject, string message) => _notes.Add($"{subject}: {message}");

    public void Warn(string subject, string message) => _warnings.Add($"warning: {subject}: {message}");

    public void Fail(string subject, string message) => _errors.Add($"error: {subject}: {message}");

    /// <summary>For a setting that protects something and cannot be converted. It is an error unless the user ignores it.</summary>
    public void Refuse(string subject, string setting, string reason)
    {
        var ofSubject = $"{subject.Split(' ')[^1]}:{setting}";
        _refused.UnionWith([setting, ofSubject]);
        if (_ignored.Overlaps([setting, ofSubject]))
            Warn(subject, $"{setting} is left out, as you asked: {reason}");
        else
            Fail(subject, $"{setting} cannot be converted: {reason}. To go on without it, add --ignore {ofSubject}");
    }

    /// <summary>The most serious come last, where a terminal shows them.</summary>
    public IEnumerable<string> Lines(bool onlyErrors)
    {
        var unused = _ignored.Except(_refused).Select(name => $"warning: --ignore {name} has no effect, because nothing needs it");
        return (onlyErrors ? _errors : [.. _notes, .. _warnings, .. unused, .. _errors]).Distinct();
    }
}
