using Konsul.Mesh.Model.Text;
using YamlDotNet.Core;

namespace Konsul.Mesh.Cli.Manifests;

/// <summary>
/// Accepts both YAML 1.2 and what kubectl reads, neither of which includes the other. YamlDotNet refuses much that Helm charts print, such
/// as a quoted text or a list in brackets that continues without indentation.
/// </summary>
internal static class YamlSyntax
{
    /// <exception cref="ConfigFileException">Neither parser accepts the text. The error is of the one that got further.</exception>
    public static T Read<T>(string text, Func<IParser, T> read)
    {
        try
        {
            return read(new Parser(new StringReader(text)));
        }
        catch (ConfigFileException first)
        {
            try
            {
                return read(new KubectlParser(text));
            }
            catch (ConfigFileException second) when (second.Line <= first.Line)
            {
                throw new ConfigFileException(first.Line, first.Reason);
            }
        }
    }
}
