using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;
using Grpc.Net.Client;
using Grpc.Reflection.V1;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Acl.Matrix;

/// <summary>Every RPC that the gRPC and etcd ports list through reflection, with every principal and in every namespace.</summary>
public sealed class GrpcMatrixTests
{
    private const string Key = """{"key":"dGlsbA=="}""";
    private const string AllKeys = """{"key":"AA==","range_end":"AA=="}""";
    private const string Lease = """{"ID":"7"}""";
    private const string Victim = """ "proxy_id":"shop/till-proxy","node":"host-1" """;

    private static readonly string[] OwnKinds = ["connect-proxy", "ingress-gateway", "terminating-gateway", "mesh-gateway"];
    private static readonly Marshaller<byte[]> Raw = Marshallers.Create(bytes => bytes, bytes => bytes);

    private static readonly FileDescriptor[] Contracts =
    [
        Etcd.Protocol.KV.Descriptor.File, Wire.V1.Discovery.Descriptor.File, Wire.V1.Certificates.Descriptor.File,
        Wire.V1.Traffic.Descriptor.File,
    ];

    private static readonly Dictionary<string, string[]> Rows = new()
    {
        ["KV/Range"] = [Key, AllKeys, """{"key":"AHNob3AAdGlsbA=="}"""],
        ["KV/Put"] = ["""{"key":"dGlsbA==","value":"eA==","prev_kv":true}""", """{"key":"bmV3","lease":"7"}"""],
        ["KV/DeleteRange"] = [Key, AllKeys],
        ["KV/Txn"] = [$$"""{"success":[{"request_range":{{AllKeys}}},{"request_put":{{Key}}}]}"""],
        ["KV/Compact"] = ["""{"revision":"1"}"""],
        ["Watch/Watch"] = [$$"""{"create_request":{{AllKeys}}}"""],
        ["Lease/LeaseGrant"] = ["""{"ID":"8","TTL":"60"}"""],
        ["Lease/LeaseRevoke"] = [Lease],
        ["Lease/LeaseKeepAlive"] = [Lease],
        ["Lease/LeaseTimeToLive"] = ["""{"ID":"7","keys":true}"""],
        ["Lease/LeaseLeases"] = ["{}"],
        ["Certificates/GetTrustBundle"] = ["{}"],
        ["Certificates/Sign"] =
            [$$"""{{{Victim}},"csr":"{{Csr()}}"}""", $$"""{{{Own("terminating-gateway")}},"service":"shop/till","csr":"{{Csr()}}"}"""],
        ["Traffic/Report"] = [$$"""{"node":{{{Victim}}},"status":{} }"""],
        ["Discovery/StreamDeltas"] =
        [
            .. OwnKinds.Select(Own).Append(Victim).Select(proxy => $$"""{"node":{{{proxy}}} }"""),
            $$"""{"node":{{{Own("connect-proxy")}}},"directory":{},"type":"RESOURCE_TYPE_DIRECTORY","subscribe":["shop\/till"]}""",
        ],
    };

    [Fact]
    public async Task EveryRpc_EveryPrincipal_LeaksAndChangesNothing()
    {
        await using var victim = await VictimServer.StartAsync();
        await RegisterOwnProxiesAsync(victim);
        using var mesh = GrpcTests.Dial(victim.Acl.Server);
        using var etcd = GrpcChannel.ForAddress(
            $"http://127.0.0.1:{victim.Acl.Server.Server.EtcdPort}",
            new GrpcChannelOptions { HttpHandler = new SocketsHttpHandler { UseProxy = false }, DisposeHttpClient = true });
        var methods = (await ListAsync(mesh)).Concat(await ListAsync(etcd)).ToList();
        Assert.Equal(Rows.Keys.Order(), methods.Select(m => m.Name).Order());

        HashSet<string> served = [];
        var cells =
            from method in methods
            from row in Rows[method.Name]
            from principal in victim.Principals
            from ns in method.Channel == mesh ? ["shop"] : (string[])["default", "other", "shop", "*", .. VictimServer.ReservedNamespaces]
            select (method, row, principal, ns);
        foreach (var (method, row, principal, ns) in cells)
        {
            var request = $"{method.Name} {row} in {ns}";
            await victim.CheckAsync(principal, request, async () =>
            {
                var (succeeded, response) = await CallAsync(method, row, principal.Token, ns);
                if (succeeded)
                    served.Add(method.Name);
                var isForbidden = row.Contains("shop/till", StringComparison.Ordinal) || (method.Method.Service.Name is "KV" or "Watch"
                    && (VictimServer.ReservedNamespaces.Contains(ns) || (ns == "shop" && principal.MayRead.Length == 0)));
                Assert.False(succeeded && isForbidden, $"{principal.Name}: {request}");
                return (succeeded, response);
            });
        }

        victim.AssertNoViolation();
        Assert.Equal(["Certificates/Sign", "Lease/LeaseRevoke", "Traffic/Report"], Rows.Keys.Except(served).Order());
    }

    private static string Own(string kind) => $""" "proxy_id":"other/{kind}","node":"host-2" """;

    private static string Csr()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        return Convert.ToBase64String(new CertificateRequest("", key, HashAlgorithmName.SHA256).CreateSigningRequest());
    }

    /// <summary>With the management token, because an earlier release may have stored what the tenant may not register.</summary>
    private static async Task RegisterOwnProxiesAsync(VictimServer victim)
    {
        foreach (var kind in OwnKinds)
        {
            await victim.Acl.MustAsync("PUT", "/v1/catalog/register?ns=other", $$"""
                {"Node":"host-2","Address":"192.0.2.9","Service":{"ID":"{{kind}}","Service":"web","Kind":"{{kind}}","Port":1,
                 "Proxy":{"DestinationServiceName":"web","Mode":"transparent",
                   "Upstreams":[{"DestinationNamespace":"shop","DestinationName":"till","LocalBindPort":1}]} } }
                """);
        }
    }

    private static async Task<IEnumerable<Rpc>> ListAsync(GrpcChannel channel)
    {
        using var call = new ServerReflection.ServerReflectionClient(channel).ServerReflectionInfo();
        await call.RequestStream.WriteAsync(new ServerReflectionRequest { ListServices = "" });
        Assert.True(await call.ResponseStream.MoveNext());
        return
            from service in call.ResponseStream.Current.ListServicesResponse.Service
            from method in Contracts.SelectMany(file => file.Services).Single(s => s.FullName == service.Name).Methods
            select new Rpc($"{method.Service.Name}/{method.Name}", method, channel);
    }

    /// <summary>The first response, or the error. On the wire every kind of call is a pair of streams.</summary>
    private static async Task<(bool, byte[])> CallAsync(Rpc rpc, string json, string? token, string ns)
    {
        var method = new Method<byte[], byte[]>(MethodType.DuplexStreaming, rpc.Method.Service.FullName, rpc.Method.Name, Raw, Raw);
        var headers = new Metadata { { "x-consul-namespace", ns }, { "x-consul-token", token ?? "" } };
        using var call = rpc.Channel.CreateCallInvoker().AsyncDuplexStreamingCall(method, null, new CallOptions(headers));
        try
        {
            await call.RequestStream.WriteAsync(rpc.Method.InputType.Parser.ParseJson(json).ToByteArray());
            if (!rpc.Method.IsClientStreaming)
                await call.RequestStream.CompleteAsync();
            Assert.True(await call.ResponseStream.MoveNext().WaitAsync(Eventually.DefaultTimeout));
            var first = call.ResponseStream.Current;
            return rpc.Name == "Discovery/StreamDeltas"
                ? (true, [.. first, .. await ReadConfigurationAsync(call).WaitAsync(Eventually.DefaultTimeout)])
                : (rpc.Method.OutputType.Parser.ParseFrom(first) is not Etcd.Protocol.WatchResponse { Canceled: true }, first);
        }
        catch (RpcException e)
        {
            return (false, Encoding.UTF8.GetBytes(e.Status.Detail));
        }
    }

    /// <summary>A probe with a nonce is echoed in order. The resources may follow the first echo, but not the second.</summary>
    private static async Task<byte[]> ReadConfigurationAsync(AsyncDuplexStreamingCall<byte[], byte[]> call)
    {
        foreach (var type in Wire.Mapping.ResourceKinds.InOrder)
            await call.RequestStream.WriteAsync(new Wire.V1.DeltaRequest { Type = type, Subscribe = { "*" } }.ToByteArray());
        List<byte> resources = [];
        for (var ping = 0; ping < 2; ping++)
        {
            await call.RequestStream.WriteAsync(new Wire.V1.DeltaRequest { Nonce = "barrier" }.ToByteArray());
            while (await call.ResponseStream.MoveNext() && call.ResponseStream.Current is var response
                && Wire.V1.DeltaResponse.Parser.ParseFrom(response).Nonce != "barrier")
            {
                resources.AddRange(response);
            }
        }

        Assert.NotEmpty(resources);
        return [.. resources];
    }

    private sealed record Rpc(string Name, MethodDescriptor Method, GrpcChannel Channel);
}
