namespace Konsul.Mesh.Hosting.Options;

/// <summary>An option's value from one source, linked to the value that it overrides.</summary>
internal sealed record OptionValue(
    OptionSpec Spec, string? Value, OptionSource Source, string? Variable = null, OptionValue? Overridden = null)
{
    /// <param name="text">Null if the source does not set the option.</param>
    public OptionValue OverriddenBy(string? text, OptionSource source, string? variable = null) =>
        text is null ? this : new(Spec, Spec.Canonical(text), source, variable, this);
}
