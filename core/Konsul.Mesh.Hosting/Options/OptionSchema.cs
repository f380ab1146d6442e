using System.Collections.Frozen;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Hosting.Options;

/// <summary>All options of one program, declared once; the flags, the environment, the file, the help text and the checks follow from
/// it.</summary>
public sealed class OptionSchema(string program, string summary, string version)
{
    private readonly List<OptionSpec> _options = [];
    private readonly List<OptionVerb> _verbs = [];
    private readonly HashSet<string> _valueRequired = new(StringComparer.Ordinal);

    public string Program => program;

    public string Summary => summary;

    public string Version => version;

    internal IReadOnlyList<OptionSpec> Common => _options;

    internal IReadOnlyList<OptionVerb> Verbs => _verbs;

    /// <summary>Options of every verb (or of the program, when it has no verbs).</summary>
    public OptionSchema Add(params ReadOnlySpan<OptionSpec> options)
    {
        foreach (var option in options)
        {
            EnsureNew(option, _options);
            _options.Add(option);
        }

        return this;
    }

    /// <summary>A program with verbs wants one of them as its first argument.</summary>
    public OptionSchema Verb(string name, string help, params OptionSpec[] options)
    {
        for (var i = 0; i < options.Length; i++)
        {
            EnsureNew(options[i], _options.Concat(options.Take(i)));
        }

        _verbs.Add(new OptionVerb(name, help, options));
        return this;
    }

    /// <summary>
    /// Marks options whose default is less safe than any value. An empty flag, variable or key for one of them is an error: it usually
    /// comes from a template with an undefined variable.
    /// </summary>
    public OptionSchema RequireValue(params ReadOnlySpan<string> names)
    {
        foreach (var name in names)
        {
            if (!_options.Concat(_verbs.SelectMany(v => v.Options)).Any(o => o.Name == name))
            {
                throw new ArgumentException($"The option {name} does not exist.", nameof(names));
            }

            _valueRequired.Add(name);
        }

        return this;
    }

    /// <exception cref="StartupException">Usage (64) or an unreadable file (65); its message is the one line to
    /// print.</exception>
    public OptionParseResult Parse(ProcessEnvironment environment) => new OptionParser(this, environment).Parse();

    /// <summary>Validates the values of a host that has its own sources of configuration. It reads no variable and no file.</summary>
    /// <param name="given">By the names of the verb's options.</param>
    /// <exception cref="StartupException">Usage (64).</exception>
    public OptionValues Read(string verb, IReadOnlyDictionary<string, string> given, OptionSpelling spelling)
    {
        var values = new Dictionary<string, OptionValue>(StringComparer.Ordinal);
        foreach (var option in OptionsOf(verb))
        {
            var text = given.GetValueOrDefault(option.Name);
            var reason = text is null ? null
                : RequiresValue(option) && option.IsEmpty(text) ? "is empty; set a value or remove it"
                : option.Validate(text);
            if (reason is not null)
            {
                throw new StartupException(ExitCode.Usage, $"{spelling.Subject(option.Name)} {reason}");
            }

            values[option.Name] = new OptionValue(option, option.Default, OptionSource.Default).OverriddenBy(text, OptionSource.Host);
        }

        return new OptionValues(verb, values, FrozenDictionary<string, string>.Empty, warnings: []) { Spelling = spelling };
    }

    public IReadOnlyList<OptionSpec> OptionsOf(string verb) =>
        [.. _options, .. _verbs.Where(v => v.Name == verb).SelectMany(v => v.Options)];

    public bool RequiresValue(OptionSpec option) => _valueRequired.Contains(option.Name);

    private static void EnsureNew(OptionSpec option, IEnumerable<OptionSpec> known)
    {
        if (option.Default is { } text && option.Validate(text) is { } reason)
        {
            throw new ArgumentException($"The default of {option.Name} {reason}.", nameof(option));
        }

        if (known.SelectMany(o => o.Names).Concat(["help", "version"]).Intersect(option.Names).Any())
        {
            throw new ArgumentException($"The option {option.Name} exists.", nameof(option));
        }
    }
}
