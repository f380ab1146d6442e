using System.Text.RegularExpressions;
using Mono.Cecil;

namespace Konsul.Mesh.Architecture.Tests;

/// <summary>The engine and the code that joins the mesh can run inside an app, so they change nothing about their process.</summary>
public sealed partial class ProcessEffectsTests
{
    private const string Sidecar = "Konsul.Mesh.Proxy.Sidecar";

    /// <summary>The parts of the sidecar's project that a member uses. The rest is the program.</summary>
    private static readonly string[] MemberFolders = ["Joining", "Registration", "Reporting", "Gateways", "Options", "Health", "Admin"];

    /// <summary>These implement the program's effects. Creating one is an effect itself.</summary>
    private static readonly string[] ProgramTools = ["ProcessMemory", "BufferMonitor", "IdleTrimmer", "HomeDirectory"];

    private static readonly string[] Budgets =
    [
        "BufferBudget", "BlockPool", "LinkLimiter", "WindowBudget", "MuxOptions", "MuxLimits", "MemoryLimiter", "ProcessMemory",
        "Collector", "MetricRegistry", "MeshMetrics",
    ];

    public static TheoryData<string> Libraries =>
    [
        "Konsul.Mesh.Net", "Konsul.Mesh.Identity", "Konsul.Mesh.Wire", "Konsul.Mesh.Transport", "Konsul.Mesh.Http",
        "Konsul.Mesh.Proxy.Core", "Konsul.Mesh.Proxy.Control", Sidecar, "Konsul.Mesh.AspNetCore",
    ];

    [Theory]
    [MemberData(nameof(Libraries))]
    public void Library_CallsNothingThatAffectsTheProcess(string assembly)
    {
        using var module = Read(assembly);

        Assert.Empty(module.Types.Where(IsLibrary).SelectMany(EffectsOf));
    }

    [Theory]
    [MemberData(nameof(Libraries))]
    public void Library_KeepsNoBudgetInAStaticField(string assembly)
    {
        using var module = Read(assembly);

        var fields = module.GetTypes().SelectMany(type => type.Fields);

        Assert.Empty(fields.Where(field => field.IsStatic && Budgets.Contains(field.FieldType.Name)).Select(field => field.FullName));
    }

    [Theory]
    [InlineData(Sidecar, "SidecarHost", "System.AppContext::SetSwitch")]
    [InlineData(Sidecar, "SidecarHost", "ProgramContext::WatchSignals")]
    [InlineData("Konsul.Mesh.Transport", "ProcessMemory", "System.GC::Collect")]
    [InlineData("konsul-proxy", "Program", "BufferMonitor::StartForProcess")]
    public void Effects_OfTheProgram_AreFound(string assembly, string type, string effect)
    {
        using var module = Read(assembly);

        var effects = EffectsOf(module.Types.Single(candidate => candidate.Name == type));

        Assert.Contains(effects, found => found.EndsWith(effect, StringComparison.Ordinal));
    }

    private static ModuleDefinition Read(string assembly) =>
        ModuleDefinition.ReadModule(Path.Combine(AppContext.BaseDirectory, $"{assembly}.dll"));

    private static bool IsLibrary(TypeDefinition type) => type.Namespace.StartsWith(Sidecar, StringComparison.Ordinal)
        ? MemberFolders.Any(folder => type.Namespace == $"{Sidecar}.{folder}")
        : !ProgramTools.Contains(type.Name);

    /// <summary>Includes the nested types, which hold the bodies of lambdas and asynchronous methods.</summary>
    private static IEnumerable<string> EffectsOf(TypeDefinition type)
    {
        var called =
            from method in type.Methods
            where method.HasBody
            from target in method.Body.Instructions.Select(instruction => instruction.Operand).OfType<MethodReference>()
            select $"{target.DeclaringType.FullName}::{target.Name}";
        var imported = type.Methods.Where(method => method.HasPInvokeInfo).Select(method => $"native::{method.PInvokeInfo.EntryPoint}");
        var own = called.Concat(imported).Where(name => ProcessEffect().IsMatch(name)).Select(name => $"{type.FullName} calls {name}");
        return own.Concat(type.NestedTypes.SelectMany(EffectsOf));
    }

    [GeneratedRegex(
        """
        ^System\.(AppContext::Set|AppDomain::|Console::|Runtime\.GCSettings::set_|Threading\.ThreadPool::Set)
        | ^System\.GC::(Collect|WaitForPendingFinalizers|RefreshMemoryLimit|TryStartNoGCRegion)
        | ^System\.Environment::(SetEnvironmentVariable|Exit|FailFast|set_)
        | \.(PosixSignalRegistration|ProgramContext|SignalWatcher|ProcessMemory|BufferMonitor|IdleTrimmer|HomeDirectory)::
        | ^Prometheus\.Metrics::(get_Default|Create)
        | ^native::(setrlimit|prlimit|sigaction|signal|umask|mallopt|setenv|chdir)$
        """,
        RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex ProcessEffect();
}
