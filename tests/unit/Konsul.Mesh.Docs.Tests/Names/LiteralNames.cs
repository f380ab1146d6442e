using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;
using System.Text.RegularExpressions;

namespace Konsul.Mesh.Docs.Tests.Names;

/// <summary>
/// The names that no table lists: annotations and labels, and variables outside the option schemas. They are found among the string
/// literals of the compiled code. A constant is such a literal only where code uses it, and a name inside a message does not count.
/// </summary>
internal static partial class LiteralNames
{
    public static IEnumerable<string> Variables() =>
    [
        .. VariablesOf("konsulctl", "konsulctl"),
        .. VariablesOf("konsul-proxy", "konsul-proxy", "Konsul.Mesh.Proxy.Sidecar", "Konsul.Mesh.Proxy.NodeAgent"),
        .. VariablesOf("Konsul.Mesh.Client", "Konsul.Mesh.Client"),

        // The injector reads this one from a pod. Its other variables are what it passes to the proxy.
        .. VariablesOf("injector", "Konsul.Mesh.Injection").Intersect(["variable injector KONSUL_ENABLED"]),
    ];

    public static IEnumerable<string> Annotations()
    {
        string[] assemblies = ["konsul-controller", "konsul-server", "Konsul.Mesh.Injection", "Konsul.Mesh.Model"];
        return assemblies.SelectMany(LiteralsOf).Where(text => Annotation().IsMatch(text)).Select(name => $"annotation {name}");
    }

    /// <summary>A kind of their own, so that a template cannot stand in for code that no longer reads an annotation.</summary>
    public static IEnumerable<string> ChartAnnotations() =>
        from file in Directory.GetFiles(Path.Combine(FieldNames.Chart, "templates"), "*", SearchOption.AllDirectories)
        from key in TemplateKey().Matches(File.ReadAllText(file))
        select $"chart-annotation {key.Groups[1].Value}";

    private static IEnumerable<string> VariablesOf(string program, params string[] assemblies) =>
        assemblies.SelectMany(LiteralsOf).Where(text => Variable().IsMatch(text)).Select(name => $"variable {program} {name}");

    private static List<string> LiteralsOf(string assembly)
    {
        using var file = new PEReader(File.OpenRead(Assembly.Load(assembly).Location));
        var metadata = file.GetMetadataReader();
        List<string> literals = [];

        // Offset 0 of the heap is always the empty entry.
        for (var handle = MetadataTokens.UserStringHandle(1); !handle.IsNil; handle = metadata.GetNextHandle(handle))
        {
            literals.Add(metadata.GetUserString(handle));
        }

        return literals;
    }

    [GeneratedRegex(@"\A((KONSUL|CONSUL|VAULT|XDG)_[A-Z0-9_]*[A-Z0-9]|BROWSER|NO_COLOR|STATE_DIRECTORY)\z")]
    private static partial Regex Variable();

    /// <summary>Not an API version, such as <c>konsul.io/v1alpha1</c>.</summary>
    [GeneratedRegex(@"\Akonsul\.io/(?!v\d)[a-z0-9-]+\z")]
    private static partial Regex Annotation();

    [GeneratedRegex(@"^\s*(konsul\.io/[a-z0-9-]+):", RegexOptions.Multiline)]
    private static partial Regex TemplateKey();
}
