using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Manifests.Tests;

/// <summary>Tests the check itself: each fault is planted alone in a copy of the manifests and must be reported.</summary>
public sealed class PlantedFaultsTests(ApiServer server) : IDisposable
{
    private static readonly string[] Folders = ["base", "samples"];
    private readonly TemporaryFolder _copy = CopyManifests();

    public static TheoryData<int, string> Numbers => [.. Fault.All.Select((fault, i) => (i, fault.Expected))];

    [Theory]
    [MemberData(nameof(Numbers))]
    public async Task Check_OneFault_IsFound(int number, string expected)
    {
        var fault = Fault.All[number];
        var text = File.ReadAllText(_copy.File(fault.File));
        Assert.Contains(fault.Sound, text, StringComparison.Ordinal);
        File.WriteAllText(_copy.File(fault.File), text.Replace(fault.Sound, fault.Faulty, StringComparison.Ordinal));

        var problems = await CheckAsync();

        Assert.True(problems.Contains(expected, StringComparison.Ordinal), $"expected {expected} in:\n{problems}");
    }

    [Fact]
    public async Task Check_CopyWithoutFault_FindsNothing() => Assert.Equal("", await CheckAsync());

    public void Dispose() => _copy.Dispose();

    private Task<string> CheckAsync() => ManifestFiles.CheckAsync(server, [.. Folders.Select(_copy.File)]);

    private static TemporaryFolder CopyManifests()
    {
        var copy = new TemporaryFolder();
        foreach (var folder in Folders)
        {
            var target = Directory.CreateDirectory(copy.File(folder)).FullName;
            foreach (var file in Directory.GetFiles(ManifestFiles.At(folder)))
            {
                File.Copy(file, Path.Combine(target, Path.GetFileName(file)));
            }
        }

        return copy;
    }
}
