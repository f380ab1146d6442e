// The two ordinary .NET apps of the library's benchmark. Their settings say how they reach each other:
//   --Role server|client   --Mesh true   --Port N   --GrpcPort N   --Certificate PEM   --Target URL   --ControlPort N
using Konsul.Mesh.Bench.App;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;

var builder = WebApplication.CreateSlimBuilder(args);
builder.Logging.SetMinimumLevel(LogLevel.Warning);
var isServer = builder.Configuration["Role"] == "server";
Transport.Configure(builder, isServer);
await (isServer ? EchoServer.RunAsync(builder) : LoadClient.RunAsync(builder));
