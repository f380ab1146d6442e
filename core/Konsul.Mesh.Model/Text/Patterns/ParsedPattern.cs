namespace Konsul.Mesh.Model.Text.Patterns;

/// <summary>A pattern whose parts an <see cref="NfaBuilder"/> can emit.</summary>
/// <param name="Groups">The numbers of the capturing groups, with 0 for the whole match.</param>
internal sealed record ParsedPattern(Action Emit, int[] Groups);
