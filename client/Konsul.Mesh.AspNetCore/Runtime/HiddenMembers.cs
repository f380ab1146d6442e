using System.Net.Security;
using System.Runtime.CompilerServices;

namespace Konsul.Mesh.AspNetCore.Runtime;

/// <summary>Members of .NET that are not public. Each throws <see cref="MissingMemberException"/> on a runtime that lacks it.</summary>
internal static class HiddenMembers
{
    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_handler")]
    public static extern ref HttpMessageHandler HandlerOf(HttpMessageInvoker client);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "get_InnerStream")]
    public static extern Stream TransportOf(AuthenticatedStream tls);
}
