using System.Globalization;
using System.Text;

namespace Konsul.Mesh.Model.Text;

/// <summary>A decoder's place in a JSON value, such as <c>Routes[0].Match</c>. Its text is built only when a message needs it.</summary>
public sealed class FieldPath
{
    /// <summary>A step without a name is an index in a list.</summary>
    private readonly List<(string? Name, int Index)> _steps = [];

    public bool IsRoot => _steps.Count == 0;

    /// <summary>The full name of a member of the object at <paramref name="path"/>.</summary>
    public static string Join(string path, string name) => path.Length == 0 ? name : $"{path}.{name}";

    public void Enter(string name) => _steps.Add((name, 0));

    public void Enter(int index) => _steps.Add((null, index));

    public void Leave() => _steps.RemoveAt(_steps.Count - 1);

    /// <summary>The keys of maps are untrusted, so each name is sanitized.</summary>
    public override string ToString()
    {
        var text = new StringBuilder();
        foreach (var (name, index) in _steps)
        {
            if (name is null)
            {
                text.Append(CultureInfo.InvariantCulture, $"[{index}]");
            }
            else
            {
                text.Append(text.Length == 0 ? "" : ".").Append(DisplayText.Of(name));
            }
        }

        return text.ToString();
    }
}
