namespace Konsul.Mesh.State.Sessions;

internal readonly record struct SessionEnded(string Key);
