using System.Globalization;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Manifests.Tests;

/// <summary>Static checks of the Dockerfiles. eng/suites/images.sh tests the images themselves.</summary>
public sealed partial class DockerfileTests
{
    public static TheoryData<string> Files => [.. Images.Select(row => row.Data.Item1)];

    public static TheoryData<string, string> Images => new()
    {
        { "Dockerfile.controlplane", "konsul-server" }, { "Dockerfile.proxy", "konsul-proxy" }, { "Dockerfile.ctl", "konsulctl" },
    };

    [Theory]
    [MemberData(nameof(Images))]
    public void Image_EndsAsANumberedUserThatIsNotRoot(string file, string program)
    {
        var dockerfile = Read(file);

        var user = Assert.Single(dockerfile.Final, i => i.Name == "USER").Arguments;

        Assert.All(user.Split(':'), id => Assert.True(int.Parse(id, CultureInfo.InvariantCulture) >= 1000, $"{program} runs as {user}"));
        Assert.Equal($"[\"/opt/konsul/{program}\"]", dockerfile.Final[^1].Arguments);
        Assert.Equal("ENTRYPOINT", dockerfile.Final[^1].Name);
    }

    [Theory]
    [MemberData(nameof(Files))]
    [InlineData("Dockerfile.init")]
    [InlineData("Dockerfile.cni")]
    public void Image_StartsEmpty_AndTakesItsLibrariesFromTheRootStageAlone(string file)
    {
        var final = Read(file).Final;
        var copies = final.Where(i => i.Name == "COPY").Select(i => i.Arguments).ToArray();

        Assert.Equal("scratch", final[0].Arguments);
        Assert.Equal("--from=root /rootfs/ /", copies[0]);
        Assert.All(copies[1..], copy => Assert.Matches("^--from=build /src/dist/(bin|notices)/", copy));
        Assert.DoesNotContain(final, i => i.Arguments.Contains("LD_LIBRARY_PATH", StringComparison.Ordinal));
    }

    /// <summary>Otherwise each image would compile the programs again, and two images could ship different builds of one.</summary>
    [Theory]
    [MemberData(nameof(Files))]
    [InlineData("Dockerfile.cni")]
    public void BuildStages_AreTheSameInEveryDockerfile(string file) =>
        Assert.Equal(Read("Dockerfile.proxy").Stages.Take(3).SelectMany(s => s), Read(file).Stages.Take(3).SelectMany(s => s));

    [Theory]
    [InlineData("controlplane/Konsul.Mesh.Server")]
    [InlineData("controlplane/Konsul.Mesh.Kubernetes")]
    [InlineData("proxy/Konsul.Mesh.Proxy")]
    [InlineData("agent/Konsul.Mesh.Cni")]
    [InlineData("cli/Konsul.Mesh.Cli")]
    public void BuildContext_LetsInWhatTheProjectNeeds_AndNoKeys(string project)
    {
        var ignore = File.ReadAllLines(Path.Combine(Programs.Root, ".dockerignore"));
        var folders = Closure(Path.Combine(Programs.Root, project)).Select(f => Path.GetRelativePath(Programs.Root, f).Split('/')[0]);

        Assert.Contains("*", ignore);
        Assert.All(folders, folder => Assert.Contains($"!{folder}/", ignore));
        Assert.All(Directory.GetFiles(Programs.Root, "Directory.*"), file => Assert.Contains($"!{Path.GetFileName(file)}", ignore));
        Assert.All(["**/*.pem", "**/*.key", "**/*.pfx"], secret => Assert.Contains(secret, ignore));
    }

    [Theory]
    [MemberData(nameof(Images))]
    public void Image_CarriesNoSecret_AndOffersThePortsOfItsProgram(string file, string program)
    {
        var all = Read(file).Stages.SelectMany(s => s).ToArray();

        Assert.DoesNotContain(all, i => i.Name is "ENV" or "ARG" && SecretName().IsMatch(i.Arguments));
        Assert.DoesNotContain(all, i => i.Name == "ADD");
        if (program == "konsulctl")
            return;
        var ports = Assert.Single(all, i => i.Name == "EXPOSE").Arguments.Split(' ');
        Assert.Contains(program == "konsul-server" ? "8503/tcp" : "9090/tcp", ports);
    }

    private static Dockerfile Read(string file) => Dockerfile.Parse(File.ReadAllText(Path.Combine(Programs.Root, file)));

    private static HashSet<string> Closure(string project)
    {
        var found = new HashSet<string>();
        var open = new Stack<string>([Path.GetFullPath(project)]);
        while (open.TryPop(out var folder))
        {
            if (!found.Add(folder))
            {
                continue;
            }

            var file = Path.Combine(folder, $"{Path.GetFileName(folder)}.csproj");
            foreach (var reference in XDocument.Load(file).Descendants("ProjectReference").Select(r => r.Attribute("Include")!.Value.Replace('\\', '/')))
            {
                open.Push(Path.GetDirectoryName(Path.GetFullPath(Path.Combine(folder, reference)))!);
            }
        }

        return found;
    }

    [GeneratedRegex("(TOKEN|PASSWORD|SECRET|KEK|PRIVATE)", RegexOptions.IgnoreCase)]
    private static partial Regex SecretName();
}
