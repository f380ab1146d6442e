using Mono.Cecil;

namespace Konsul.Mesh.Architecture.Tests;

/// <summary>The platform analyzer checks the callers of a native function only if the function names its systems.</summary>
public sealed class PlatformGuardTests
{
    [Fact]
    public void NativeFunctions_NameTheirSystems()
    {
        var imports = new List<(string Name, bool IsAnnotated)>();
        foreach (var file in Directory.GetFiles(AppContext.BaseDirectory, "*.dll").Where(IsProduct))
        {
            using var module = ModuleDefinition.ReadModule(file);
            var methods = module.GetTypes().SelectMany(type => type.Methods).Where(IsImport);
            imports.AddRange(methods.Select(method => (method.FullName, NamesSystems(method) || NamesSystems(method.DeclaringType))));
        }

        Assert.Contains(imports, import => import.Name.Contains("Posix::FDataSync", StringComparison.Ordinal));
        Assert.Empty(imports.Where(import => !import.IsAnnotated).Select(import => import.Name));
    }

    private static bool IsProduct(string file) => Path.GetFileName(file).StartsWith("konsul", StringComparison.OrdinalIgnoreCase);

    /// <summary>The generator of LibraryImport puts the native call into a local function, whose name starts with a bracket.</summary>
    private static bool IsImport(MethodDefinition method) =>
        Has(method, "LibraryImportAttribute") || (method.HasPInvokeInfo && !method.Name.StartsWith('<'));

    private static bool NamesSystems(ICustomAttributeProvider member) =>
        Has(member, "SupportedOSPlatformAttribute") || Has(member, "UnsupportedOSPlatformAttribute");

    private static bool Has(ICustomAttributeProvider member, string attribute) =>
        member.CustomAttributes.Any(found => found.AttributeType.Name == attribute);
}
