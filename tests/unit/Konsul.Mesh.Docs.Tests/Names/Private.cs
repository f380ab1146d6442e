using System.Reflection;

namespace Konsul.Mesh.Docs.Tests.Names;

/// <summary>Reads tables that the product has no reason to expose.</summary>
internal static class Private
{
    public static T Field<T>(object owner, string name) => (T)Find(owner.GetType(), name, BindingFlags.Instance).GetValue(owner)!;

    public static T StaticField<T>(Type owner, string name) => (T)Find(owner, name, BindingFlags.Static).GetValue(null)!;

    private static FieldInfo Find(Type owner, string name, BindingFlags kind) =>
        owner.GetField(name, kind | BindingFlags.NonPublic) ?? throw new MissingFieldException(owner.Name, name);
}
