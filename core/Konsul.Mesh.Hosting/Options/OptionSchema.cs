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

    /// <exception cref="Lifecycle.StartupException">Usage (64) or an unreadable file (65); its message is the one line to
    /// print.</exception>
    public OptionParseResult Parse(ProcessEnvironment environment) => new OptionParser(this, environment).Parse();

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
