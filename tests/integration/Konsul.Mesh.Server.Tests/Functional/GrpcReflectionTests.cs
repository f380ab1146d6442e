using Google.Protobuf.Reflection;
using Grpc.Core;
using V1 = Grpc.Reflection.V1;
using V1Alpha = Grpc.Reflection.V1Alpha;

namespace Konsul.Mesh.Server.Tests.Functional;

public sealed class GrpcReflectionTests
{
    private static readonly string[] Services = ["konsul.mesh.v1.Certificates", "konsul.mesh.v1.Discovery", "konsul.mesh.v1.Traffic"];

    [Fact]
    public async Task V1_ListsTheServices_AndDescribesThem()
    {
        await using var server = await TestServer.StartAsync();
        using var channel = GrpcTests.Dial(server);
        using var call = new V1.ServerReflection.ServerReflectionClient(channel).ServerReflectionInfo();

        await call.RequestStream.WriteAsync(new V1.ServerReflectionRequest { ListServices = "" });
        await call.RequestStream.WriteAsync(new V1.ServerReflectionRequest { FileContainingSymbol = Services[1] });

        Assert.True(await call.ResponseStream.MoveNext());
        Assert.Equal(Services, call.ResponseStream.Current.ListServicesResponse.Service.Select(s => s.Name));
        Assert.True(await call.ResponseStream.MoveNext());
        var files = call.ResponseStream.Current.FileDescriptorResponse.FileDescriptorProto.Select(FileDescriptorProto.Parser.ParseFrom);
        Assert.Contains("StreamDeltas", files.SelectMany(f => f.Service).SelectMany(s => s.Method).Select(m => m.Name));
    }

    [Fact]
    public async Task V1Alpha_ListsTheServices()
    {
        await using var server = await TestServer.StartAsync();
        using var channel = GrpcTests.Dial(server);
        using var call = new V1Alpha.ServerReflection.ServerReflectionClient(channel).ServerReflectionInfo();

        await call.RequestStream.WriteAsync(new V1Alpha.ServerReflectionRequest { ListServices = "" });

        Assert.True(await call.ResponseStream.MoveNext());
        Assert.Equal(Services, call.ResponseStream.Current.ListServicesResponse.Service.Select(s => s.Name));
    }
}
