using Konsul.Mesh.Cli.ConfigFiles;

namespace Konsul.Mesh.Cli.Tests;

public sealed class InvalidYamlTests
{
    [Fact]
    public void Read_UnclosedBracket_NamesFileAndLine()
    {
        using var file = new MemoryStream("Name: web\nHosts: [db:9002\nKind: x\n"u8.ToArray());

        Assert.StartsWith("a.yaml:2:", Assert.Throws<CliException>(() => ConfigFileReader.Read(file, "a.yaml")).Message, StringComparison.Ordinal);
    }
}
