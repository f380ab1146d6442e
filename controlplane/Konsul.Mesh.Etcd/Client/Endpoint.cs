using Grpc.Core;
using Grpc.Net.Client;
using Konsul.Mesh.Etcd.Protocol;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Etcd.Client;

/// <summary>One address of etcd. Connects when first called, and again after a loss.</summary>
internal sealed class Endpoint : IDisposable
{
    /// <summary>Bytes: a read of the log takes a few batches at once, each up to etcd's 1.5 MiB.</summary>
    private const int MaxResponseBytes = 32 * 1024 * 1024;

    private readonly GrpcChannel _channel;

    public Endpoint(Uri address, EtcdConnectionOptions options)
    {
        Address = address;
        _channel = GrpcChannel.ForAddress(address, new GrpcChannelOptions
        {
            HttpHandler = Handler(options),
            DisposeHttpClient = true,
            MaxReceiveMessageSize = MaxResponseBytes,
        });
        Invoker = _channel.CreateCallInvoker();
        Store = new KV.KVClient(Invoker);
        Leases = new Lease.LeaseClient(Invoker);
        Maintenance = new Maintenance.MaintenanceClient(Invoker);
    }

    public Uri Address { get; }

    public CallInvoker Invoker { get; }

    public KV.KVClient Store { get; }

    public Lease.LeaseClient Leases { get; }

    public Maintenance.MaintenanceClient Maintenance { get; }

    public void Dispose() => _channel.Dispose();

    private static SocketsHttpHandler Handler(EtcdConnectionOptions options)
    {
        var handler = GrpcHttpHandler.Create();
        handler.ConnectTimeout = options.CallTimeout < TimeSpan.FromSeconds(2) ? options.CallTimeout : TimeSpan.FromSeconds(2);

        // etcd ends connections that ping without a call (grpc's enforcement policy), or more often than every 5 s.
        handler.KeepAlivePingPolicy = HttpKeepAlivePingPolicy.WithActiveRequests;
        handler.KeepAlivePingDelay = TimeSpan.FromSeconds(10);
        var tls = handler.SslOptions;
        tls.AllowTlsResume = false;
        tls.Trusting(options.TrustedRoots);
        if (options.ClientCertificate is { } certificate)
        {
            var usable = TlsCertificate.CreateContext(certificate).TargetCertificate;
            tls.Presenting(() => usable);
        }

        return handler;
    }
}
