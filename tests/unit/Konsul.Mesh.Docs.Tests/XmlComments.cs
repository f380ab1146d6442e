using System.Reflection;
using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace Konsul.Mesh.Docs.Tests;

/// <summary>The summaries of an assembly's types and members, from the documentation file that its build writes.</summary>
internal sealed class XmlComments(Assembly assembly)
{
    private readonly Dictionary<string, XElement> _members = XDocument.Load(Path.ChangeExtension(assembly.Location, ".xml"))
        .Descendants("member")
        .ToDictionary(member => member.Attribute("name")!.Value);

    /// <summary>One line of Markdown. A member without a summary fails the test, so that nothing is published undescribed.</summary>
    public string Summary(MemberInfo member)
    {
        var summary = Tag(member, "summary");
        Assert.True(summary is not null, $"{IdOf(member)} has no <summary>.");
        return Regex.Replace(string.Concat(summary.Nodes().Select(Markdown)), @"\s+", " ").Trim();
    }

    /// <summary>A top-level element of the member's comment, or null if it has none of that name.</summary>
    public XElement? Tag(MemberInfo member, string name) => _members.GetValueOrDefault(IdOf(member).Replace('+', '.'))?.Element(name);

    private static string IdOf(MemberInfo member) => member switch
    {
        Type type => $"T:{type.FullName}",
        PropertyInfo => $"P:{member.DeclaringType!.FullName}.{member.Name}",
        _ => $"F:{member.DeclaringType!.FullName}.{member.Name}",
    };

    private static string Markdown(XNode node) => node switch
    {
        XText text => text.Value,
        XElement element when element.Attribute("cref") is { } reference => $"`{reference.Value.Split('.')[^1]}`",
        XElement { Name.LocalName: "c" } code => $"`{code.Value}`",
        XElement other => other.Value,
        _ => "",
    };
}
