namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>A setting that is accepted but does not do what it appears to.</summary>
/// <param name="Field">Its path, such as <c>Listeners[0].TLS.CertFile</c>.</param>
/// <param name="Problem">The rest of a sentence that starts with the field.</param>
public sealed record SettingWarning(string Field, string Problem)
{
    internal const string UnitAdvice = "a bare number is nanoseconds; write a unit, as in \"30s\"";

    public override string ToString() => $"{Field} {Problem}";
}
