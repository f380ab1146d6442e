using Mono.Cecil;

namespace Konsul.Mesh.Architecture.Tests;

/// <summary>
/// The dependencies between sibling folders of one project, read from its compiled assembly. A folder is a namespace with all namespaces
/// below it. The files directly in a parent folder count as one more sibling, named <c>Parent/*</c>.
/// </summary>
internal sealed class FolderGraph
{
    private readonly Dictionary<string, Dictionary<string, string>> _edges = [];

    public FolderGraph(string assemblyFile, string rootNamespace)
    {
        using var module = ModuleDefinition.ReadModule(assemblyFile);
        bool IsOwn(TypeReference type) =>
            type.Scope == module && $"{type.Namespace}.".StartsWith($"{rootNamespace}.", StringComparison.Ordinal);
        string[] Folder(TypeReference type) => $"{type.Namespace[rootNamespace.Length..]}.*".TrimStart('.').Split('.');

        foreach (var type in module.Types.Where(IsOwn))
        {
            foreach (var used in References(type).SelectMany(Outermost).Where(IsOwn).Where(t => t.Namespace != type.Namespace))
            {
                var (from, to) = (Folder(type), Folder(used));
                var depth = from.AsSpan().CommonPrefixLength(to) + 1;
                var source = string.Join('/', from[..depth]);
                _edges.TryAdd(source, []);
                _edges[source].TryAdd(string.Join('/', to[..depth]), $"{type.Name} uses {used.Name}");
            }
        }
    }

    /// <summary>Every dependency that lies on a cycle, with one example.</summary>
    public IEnumerable<(string From, string To, string Example)> CycleEdges() =>
        from source in _edges
        from target in source.Value
        where Reaches(target.Key, source.Key, [])
        orderby source.Key, target.Key
        select (source.Key, target.Key, target.Value);

    private bool Reaches(string from, string to, HashSet<string> seen) =>
        from == to || (seen.Add(from) && _edges.TryGetValue(from, out var next) && next.Keys.Any(n => Reaches(n, to, seen)));

    private static IEnumerable<TypeReference?> References(TypeDefinition type) =>
    [
        type.BaseType,
        .. type.Interfaces.Select(i => i.InterfaceType),
        .. type.Fields.Select(f => f.FieldType),
        .. type.Methods.SelectMany(Signature),
        .. type.Methods.Where(m => m.HasBody).SelectMany(m => m.Body.Instructions).SelectMany(i => i.Operand switch
        {
            TypeReference operand => [operand],
            GenericInstanceMethod method => [method.DeclaringType, .. method.GenericArguments, .. Signature(method)],
            MethodReference method => [method.DeclaringType, .. Signature(method)],
            FieldReference field => [field.DeclaringType],
            _ => Array.Empty<TypeReference>(),
        }),
        .. type.NestedTypes.SelectMany(References),
    ];

    private static IEnumerable<TypeReference> Signature(MethodReference method) =>
        [method.ReturnType, .. method.Parameters.Select(p => p.ParameterType)];

    private static IEnumerable<TypeReference> Outermost(TypeReference? type) => type switch
    {
        null or GenericParameter or FunctionPointerType => [],
        GenericInstanceType generic => generic.GenericArguments.Append(generic.ElementType).SelectMany(Outermost),
        TypeSpecification specification => Outermost(specification.ElementType),
        { DeclaringType: { } outer } => Outermost(outer),
        _ => [type],
    };
}
