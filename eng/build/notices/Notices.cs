// Notices.cs OUTPUT PACKAGES DEPS-FILE...: for each PROGRAM.deps.json, writes the folder OUTPUT/PROGRAM with the licenses of the
// program's libraries, and the manifests in which SBOM tools and vulnerability scanners find them. A single file hides both.
// PACKAGES is NuGet's global packages folder. Run it in the repository's root.
#:property ProjectType=support
#:property PublishAot=false

using System.Text;
using System.Text.Json.Nodes;
using System.Xml.Linq;

if (args is not [var output, var packages, .. var depsFiles] || depsFiles.Length == 0)
{
    Console.Error.WriteLine("usage: Notices.cs OUTPUT PACKAGES DEPS-FILE...");
    return 64;
}

try
{
    foreach (var depsFile in depsFiles)
        WriteFolder(depsFile);
    return 0;
}
catch (Exception e) when (e is IOException or InvalidDataException)
{
    Console.Error.WriteLine($"notices: {e.Message}");
    return 1;
}

void WriteFolder(string depsFile)
{
    var program = Path.GetFileName(depsFile)[..^".deps.json".Length];
    var folder = Directory.CreateDirectory(Path.Combine(output, program)).FullName;
    File.Copy(depsFile, Path.Combine(folder, Path.GetFileName(depsFile)));

    var notices = Libraries(depsFile).SelectMany(library => NuGetNotices(Path.Combine(packages, library.ToLowerInvariant()))).ToList();
    if (program == "konsul-server")
    {
        foreach (var (name, notice) in UiNotices())
        {
            notices.Add(notice);
            var manifestFolder = Directory.CreateDirectory(Path.Combine(folder, "ui", name)).FullName;
            File.Copy(Path.Combine("ui/node_modules", name, "package.json"), Path.Combine(manifestFolder, "package.json"));
        }
    }

    File.WriteAllText(Path.Combine(folder, "THIRD-PARTY-NOTICES.txt"), Render(program, notices));
}

// The packages and runtime packs, as NAME/VERSION.
static IEnumerable<string> Libraries(string depsFile) =>
    from library in JsonNode.Parse(File.ReadAllText(depsFile))!["libraries"]!.AsObject()
    where (string?)library.Value!["type"] != "project"
    select library.Key.Replace("runtimepack.", "", StringComparison.Ordinal);

// A package's own license file, else the standard text of the license that it names; and the notices that it passes on.
static IEnumerable<Notice> NuGetNotices(string folder)
{
    var nuspec = XDocument.Load(Directory.GetFiles(folder, "*.nuspec").Single());
    XElement? Field(string name) => nuspec.Descendants().FirstOrDefault(element => element.Name.LocalName == name);
    string[] FilesNamed(string pattern) =>
        Directory.GetFiles(folder, pattern, new EnumerationOptions { MatchCasing = MatchCasing.CaseInsensitive });

    var package = $"{Field("id")?.Value} {Field("version")?.Value}";
    var license = Field("license") ?? throw new InvalidDataException($"{package} does not state its license");
    var licenseFile = (string?)license.Attribute("type") == "file"
        ? Path.Combine(folder, license.Value.Replace('\\', '/'))
        : FilesNamed("license*").FirstOrDefault() ?? $"eng/build/notices/{license.Value}.txt";
    if (!File.Exists(licenseFile))
        throw new InvalidDataException($"{package} has the license \"{license.Value}\", whose text is not in {licenseFile}");

    var holder = Field("copyright")?.Value ?? Field("authors")?.Value;
    yield return new($"{package} ({holder})", File.ReadAllText(licenseFile));
    foreach (var file in FilesNamed("*notice*"))
        yield return new($"Components of {package}", File.ReadAllText(file));
}

// ui/build.js lists the bundled packages: "NAME VERSION", a blank line and the license, with a rule between two packages.
static IEnumerable<(string Name, Notice Notice)> UiNotices()
{
    const string Assets = "ui/dist/assets";
    if (!Directory.Exists(Assets))
        yield break;

    var list = File.ReadAllText(Directory.GetFiles(Assets, "licenses-*.txt").Single());
    foreach (var section in list.Split($"\n{new string('-', 80)}\n\n"))
    {
        var parts = section.Split("\n\n", 2);
        var package = parts[0];
        yield return (package.Split(' ')[0], new Notice($"{package} (web UI)", parts[1]));
    }
}

// Each distinct text appears once, below the libraries that it applies to.
static string Render(string program, List<Notice> notices)
{
    var page = new StringBuilder($"{program} contains the libraries below. Their terms grant no license to {program} itself.\n");
    foreach (var sameText in notices.GroupBy(notice => notice.Text.ReplaceLineEndings("\n").Trim()))
    {
        page.Append('\n').Append('=', 100).Append('\n');
        page.AppendJoin('\n', sameText.Select(notice => notice.Subject));
        page.Append('\n').Append('=', 100).Append("\n\n");
        page.Append(sameText.Key).Append('\n');
    }

    return page.ToString();
}

internal sealed record Notice(string Subject, string Text);
