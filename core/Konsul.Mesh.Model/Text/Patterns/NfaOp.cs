namespace Konsul.Mesh.Model.Text.Patterns;

internal enum NfaOp
{
    Class,
    Split,
    Jump,
    Save,
    Match,
    TextStart,
    TextEnd,
    TextEndOrFinalNewline,
    LineStart,
    LineEnd,
    WordBoundary,
    NotWordBoundary,
}
