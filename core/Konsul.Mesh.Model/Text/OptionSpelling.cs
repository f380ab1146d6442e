namespace Konsul.Mesh.Model.Text;

/// <summary>How the user of a host writes its options. Code that runs in several hosts asks it to name an option in a message.</summary>
/// <param name="spell">Gets the option's name in the schema, such as <c>token-file</c>.</param>
/// <param name="noun">What a sentence calls an option; null if the name needs no noun.</param>
public sealed class OptionSpelling(Func<string, string> spell, string? noun = null)
{
    public static OptionSpelling Flags { get; } = new(option => $"--{option}", noun: "option");

    public string this[string option] => spell(option);

    /// <summary>For the start of a sentence, such as "option --token-file".</summary>
    public string Subject(string option) => noun is null ? spell(option) : $"{noun} {spell(option)}";

    public string Subject(string first, string second) => $"{(noun is null ? "" : $"{noun}s ")}{spell(first)} and {spell(second)}";
}
