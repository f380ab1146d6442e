using Konsul.Mesh.Contracts.Traffic;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>The words of <see cref="CallProtocol"/> for the model's protocols.</summary>
internal static class ProtocolNames
{
    public static string Of(ServiceProtocol protocol) => protocol switch
    {
        ServiceProtocol.Tcp => CallProtocol.Tcp,
        ServiceProtocol.Http => CallProtocol.Http,
        ServiceProtocol.Http2 => CallProtocol.Http2,
        ServiceProtocol.Grpc => CallProtocol.Grpc,
        _ => CallProtocol.Auto,
    };
}
