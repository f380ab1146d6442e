using Konsul.Mesh.Api.Errors;

namespace Konsul.Mesh.Api.Json;

/// <summary>Reads a field of which only one of Consul's values is supported. It may also be empty.</summary>
public abstract class OnlyWord(string only) : TextConverter<string>((word, path) => word.Length == 0 || word == only
    ? word
    : throw new DecodeException($"field \"{path}\": only \"{only}\" is supported, got \"{JsonValues.Shown(word)}\""))
{
    public sealed class DefaultPartition() : OnlyWord("default");
}
