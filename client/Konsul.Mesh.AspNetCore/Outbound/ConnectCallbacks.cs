namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>
/// An app's <c>ConnectCallback</c> may be what keeps its client away from internal hosts. Calls into the mesh do not run it, so such a
/// client enters the mesh only with the app's consent.
/// </summary>
internal static class ConnectCallbacks
{
    private const string ConsentProperty = "Konsul.Mesh.SkippableConnectCallback";

    /// <summary>A gRPC channel marks the handler when it installs a callback, which only dials the addresses in its requests.</summary>
    private const string GrpcProperty = "IsSocketsHttpHandlerSetup";

    public static bool IsSetOn(HttpMessageHandler own) =>
        own is SocketsHttpHandler { ConnectCallback: not null } sockets && !sockets.Properties.ContainsKey(GrpcProperty);

    /// <summary>The consent covers the current callback, and not one that a client later puts in the place of a default.</summary>
    public static void AllowSkipping(SocketsHttpHandler own) => own.Properties[ConsentProperty] = own.ConnectCallback;

    public static bool MustRun(HttpMessageHandler own)
    {
        if (own is not SocketsHttpHandler sockets || !IsSetOn(own))
        {
            return false;
        }

        sockets.Properties.TryGetValue(ConsentProperty, out var skippable);
        return !Equals(skippable, sockets.ConnectCallback);
    }
}
