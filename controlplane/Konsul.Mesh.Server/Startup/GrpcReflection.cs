using Google.Protobuf.Reflection;
using Grpc.Reflection;
using Microsoft.AspNetCore.Builder;

namespace Konsul.Mesh.Server.Startup;

/// <summary>gRPC server reflection. It needs no token: it exposes only the published .proto contracts.</summary>
internal static class GrpcReflection
{
    /// <summary>Serves v1, and v1alpha for older clients.</summary>
    public static void MapGrpcReflection(this WebApplication app, params ServiceDescriptor[] services)
    {
        app.MapGrpcService(Grpc.Reflection.V1.ServerReflection.BindService(new ReflectionV1ServiceImpl(services)));
        app.MapGrpcService(Grpc.Reflection.V1Alpha.ServerReflection.BindService(new ReflectionServiceImpl(services)));
    }
}
