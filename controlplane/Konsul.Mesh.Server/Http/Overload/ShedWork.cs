namespace Konsul.Mesh.Server.Http.Overload;

/// <summary>The kinds of new work that an overloaded server holds back.</summary>
internal enum ShedWork
{
    Handshake,
    Read,
    Stream,
}
