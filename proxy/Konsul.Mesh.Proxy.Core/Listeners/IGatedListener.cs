namespace Konsul.Mesh.Proxy.Core.Listeners;

/// <summary>
/// The listener behind a <see cref="MemoryGate"/>. The gate calls it from any thread, so it must not run a handler inline.
/// </summary>
internal interface IGatedListener
{
    ListenerModel Model { get; }

    void Serve(GatedConnection connection);

    /// <summary>Closes a connection that will not be served.</summary>
    /// <param name="isRefused">False if its client has left or has stayed silent.</param>
    void Drop(GatedConnection connection, bool isRefused);
}
