using System.Runtime.CompilerServices;
using Konsul.Mesh.Kubernetes.Resources;
using Konsul.Mesh.Model.ConfigEntries;

namespace Konsul.Mesh.Kubernetes.Tests.Resources;

public sealed class CrdTests
{
    [Fact]
    public void Kinds_CoverEveryKindOfConfigEntry() =>
        Assert.Equal(ConfigEntryReader.AuthoredKinds, ResourceKind.Entries.Select(k => k.EntryKind).Order());

    [Fact]
    public void Definitions_MatchTheModel() => Assert.All(ResourceKind.Entries, kind =>
    {
        var (path, generated) = (PathOf(kind), new CrdGenerator(kind).Generate());
        if (Environment.GetEnvironmentVariable("KONSUL_UPDATE_GOLDEN") == "1")
            File.WriteAllText(path, generated);
        Assert.Equal(generated, File.ReadAllText(path));
    });

    private static string PathOf(ResourceKind kind, [CallerFilePath] string caller = "") =>
        Path.Combine(Path.GetDirectoryName(caller)!, "../../../../deploy/k8s/chart/definitions", $"{kind.Type.Plural}.yaml");
}
