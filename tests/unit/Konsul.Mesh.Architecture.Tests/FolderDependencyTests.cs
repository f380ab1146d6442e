using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace Konsul.Mesh.Architecture.Tests;

/// <summary>Dependencies between the folders of a project go one way.</summary>
public sealed class FolderDependencyTests
{
    public static TheoryData<string> Projects => [.. Repository.Files("*.csproj", Repository.ProductFolders).Select(Repository.Relative)];

    /// <summary>A project without folders has no cycle, so its assembly need not be built.</summary>
    public static TheoryData<string> ProjectsWithFolders =>
        [.. Repository.Files("*.csproj", Repository.ProductFolders).Where(HasFolders).Select(Repository.Relative)];

    [Theory]
    [MemberData(nameof(ProjectsWithFolders))]
    public void Folders_FormNoCycle(string project)
    {
        var name = Path.GetFileNameWithoutExtension(project);
        var assembly = XDocument.Load(Path.Combine(Repository.Root, project)).Descendants("AssemblyName").FirstOrDefault()?.Value ?? name;

        var cycles = new FolderGraph(Path.Combine(AppContext.BaseDirectory, $"{assembly}.dll"), name).CycleEdges().ToList();

        Assert.True(cycles.Count == 0, string.Join('\n', cycles.Select(e => $"{e.From} -> {e.To} ({e.Example})")));
    }

    /// <summary>The graph sees namespaces, so they must be the folders.</summary>
    [Theory]
    [MemberData(nameof(Projects))]
    public void Namespaces_MatchTheirFolders(string project)
    {
        var misplaced =
            from file in Repository.Files("*.cs", Path.GetDirectoryName(project)!)
            let declared = Regex.Match(File.ReadAllText(file), "^namespace (.+);", RegexOptions.Multiline)
            let folder = string.Join('.', Repository.Relative(file).Split(Path.DirectorySeparatorChar)[1..^1])
            where declared.Success && declared.Groups[1].Value != folder
            select Repository.Relative(file);

        Assert.Empty(misplaced);
    }

    [Fact]
    public void CycleEdges_OfAPlantedCycle_AreFound()
    {
        var graph = new FolderGraph(typeof(FolderGraph).Assembly.Location, typeof(Planted.Root).Namespace!);

        Assert.Equal([("*", "Inner", "Root uses Leaf"), ("Inner", "*", "Leaf uses Root")], graph.CycleEdges());
    }

    private static bool HasFolders(string project)
    {
        var root = Path.GetDirectoryName(project)!;
        return Repository.Files("*.cs", root).Any(file => Path.GetDirectoryName(file) != root);
    }
}
