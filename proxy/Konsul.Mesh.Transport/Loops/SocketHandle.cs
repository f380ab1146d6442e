using System.Runtime.InteropServices;
using System.Runtime.Versioning;

namespace Konsul.Mesh.Transport.Loops;

/// <summary>Owns a socket descriptor. Unlike the runtime's own handle, it does not reset the connection when it is disposed.</summary>
[SupportedOSPlatform("linux")]
internal sealed class SocketHandle : SafeHandle
{
    public SocketHandle()
        : base(-1, ownsHandle: true)
    {
    }

    public SocketHandle(int descriptor)
        : this() => SetHandle(descriptor);

    public override bool IsInvalid => handle < 0;

    protected override bool ReleaseHandle() => Libc.Close((int)handle) == 0;
}
