namespace Konsul.Mesh.Http.Messages;

public readonly record struct HeaderField(string Name, string Value);
