namespace Konsul.Mesh.Proxy.Restart;

/// <summary>What processes say to each other: the younger asks for one socket after the other and gets it with its name, then it takes over.</summary>
internal static class HotRestartMessages
{
    public const string Next = "next";

    /// <summary>There are no more sockets. Not empty: an empty message cannot be told from the end of the connection.</summary>
    public const string End = "end";

    /// <summary>The younger one serves. Who ends the connection without it leaves everything as it was.</summary>
    public const string Ready = "follow";
}
