using System.Text.Json;

namespace Konsul.Mesh.Server.Tests.Functional;

internal static class JsonTextExtensions
{
    public static string Text(this JsonElement element, string member) => element.GetProperty(member).GetString()!;
}
