using System.Collections;
using System.Reflection;

namespace Konsul.Mesh.TestKit;

/// <summary>Finds options that a program declares and never reads, by recording the lookups in a parsed OptionValues.</summary>
public sealed class OptionReads : IEqualityComparer<string>
{
    private readonly HashSet<string> _read = [];

    /// <summary>Without the common options, which the host reads for every program.</summary>
    public static IEnumerable<string> Unread<TValues>(TValues values, Action<TValues> read)
    {
        var field = typeof(TValues).GetField("_values", BindingFlags.Instance | BindingFlags.NonPublic)!;
        var (declared, recorder) = ((IDictionary)field.GetValue(values)!, new OptionReads());
        field.SetValue(values, Activator.CreateInstance(field.FieldType, declared, recorder));
        recorder._read.Clear();
        read(values);
        return declared.Keys.Cast<string>().Except(recorder._read)
            .Except(["config", "log-level", "log-format", "instance-id", "ports-file"]);
    }

    public bool Equals(string? x, string? y) => x == y;

    public int GetHashCode(string obj)
    {
        _read.Add(obj);
        return obj.GetHashCode(StringComparison.Ordinal);
    }
}
