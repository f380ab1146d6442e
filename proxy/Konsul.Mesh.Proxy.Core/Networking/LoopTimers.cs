using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Proxy.Core.Networking;

/// <summary>Keeps timer callbacks on the event loop that set the timer.</summary>
internal static class LoopTimers
{
    /// <summary>The same clock, whose timers fire on the calling event loop if there is one.</summary>
    public static TimeProvider OnCurrentLoop(this TimeProvider time) => EventLoop.Current?.Adopt(time) ?? time;
}
