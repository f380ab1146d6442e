using System.Globalization;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Hosting.Options;

/// <summary>The effective options, all checked. Asking for an option that the schema lacks is a bug and throws.</summary>
public sealed class OptionValues
{
    private readonly Dictionary<string, OptionValue> _values;
    private readonly IReadOnlyDictionary<string, string> _variables;
    private readonly List<string> _warnings;

    internal OptionValues(
        string verb, Dictionary<string, OptionValue> values, IReadOnlyDictionary<string, string> variables, List<string> warnings)
    {
        Verb = verb;
        (_values, _variables, _warnings) = (values, variables, warnings);
    }

    /// <summary>Empty when the program has no verbs.</summary>
    public string Verb { get; }

    public OptionSpelling Spelling { get; internal init; } = OptionSpelling.Flags;

    /// <summary>Sentences to log, such as unknown KONSUL_* variables.</summary>
    public IReadOnlyList<string> Warnings => _warnings;

    /// <summary>The names of all environment variables that are not empty.</summary>
    public IEnumerable<string> Variables => _variables.Where(v => v.Value.Length > 0).Select(v => v.Key).Order(StringComparer.Ordinal);

    /// <summary>The value of an environment variable; null if it is unset or empty.</summary>
    public string? Variable(string name) => _variables.GetValueOrDefault(name) is { Length: > 0 } value ? value : null;

    /// <summary>Adds to <see cref="Warnings"/> while the program reads its settings.</summary>
    public void Warn(string warning) => _warnings.Add(Redactor.Redact(warning));

    /// <summary>A copy in which an option that is set has the value of its next source. It shares <see cref="Warnings"/>.</summary>
    public OptionValues Without(string name) =>
        new(Verb, new(_values) { [name] = _values[name].Overridden! }, _variables, _warnings) { Spelling = Spelling };

    /// <summary>The error for an option that cannot be used as it is set.</summary>
    /// <param name="reason">Follows the option's name, as in "must be positive".</param>
    public StartupException Invalid(string name, string reason) => new(ExitCode.Usage, $"{Spelling.Subject(name)} {reason}");

    /// <summary>Whether the option was set explicitly.</summary>
    public bool IsSet(string name) => _values[name].Source != OptionSource.Default;

    /// <summary>The environment variable that its value came from; null for any other source.</summary>
    public string? VariableOf(string name) => _values[name].Variable;

    public string? TextOrNull(string name) => _values[name].Value is { Length: > 0 } text ? text : null;

    public string Text(string name) => _values[name].Value ?? "";

    public bool Flag(string name) => bool.Parse(Required(name));

    public int Integer(string name) => int.Parse(Required(name), CultureInfo.InvariantCulture);

    public int? IntegerOrNull(string name) => _values[name].Value is null ? null : Integer(name);

    public TimeSpan Duration(string name) => GoDuration.Parse(Required(name));

    public HostPort HostPort(string name) => HostPortOrNull(name) ?? throw new InvalidOperationException($"{name} has no value.");

    public HostPort? HostPortOrNull(string name) => Options.HostPort.TryParse(_values[name].Value, out var value) ? value : null;

    public IReadOnlyList<string> List(string name) => OptionSpec.ListOf(Text(name));

    /// <summary>The names of options whose values differ. Both sets must be for the same verb.</summary>
    public IEnumerable<string> DifferingFrom(OptionValues other) => _values.Where(v => v.Value.Value != other._values[v.Key].Value).Select(v => v.Key);

    /// <summary>Every option with its value and where it came from, secrets masked; for the log at start.</summary>
    public IReadOnlyDictionary<string, string> Describe() => new SortedDictionary<string, string>(
        _values.Values.ToDictionary(v => v.Spec.Name, Describe), StringComparer.Ordinal);

    private static string Describe(OptionValue option)
    {
        var value = option.Value is null ? "(unset)" : option.Spec.Kind == OptionKind.Secret && option.Value.Length > 0 ? "****" : option.Value;
        return option.Source == OptionSource.Default ? value : $"{value} ({option.Source.ToString().ToLowerInvariant()})";
    }

    private string Required(string name) => _values[name].Value ?? throw new InvalidOperationException($"{name} has no value.");
}
