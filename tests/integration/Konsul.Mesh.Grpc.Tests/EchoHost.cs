using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Grpc.AspNetCore.Server;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Grpc.Tests;

/// <summary>A Kestrel server on a free port that serves <see cref="EchoService"/>, and a channel to it.</summary>
internal sealed class EchoHost : IAsyncDisposable
{
    private readonly WebApplication _app;
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly X509Certificate2? _certificate;

    private EchoHost(WebApplication app, EchoService service, X509Certificate2? certificate)
    {
        _app = app;
        _certificate = certificate;
        Service = service;
    }

    public EchoService Service { get; }

    public Uri Address => field ??= new Uri(_app.Urls.Single());

    /// <summary>Completes when the first call is over on this side.</summary>
    public Task Ended => _ended.Task;

    public ConcurrentQueue<string> Log { get; private init; } = [];

    public static async Task<EchoHost> StartAsync(
        TimeProvider? time = null,
        Action<GrpcServiceOptions>? options = null,
        bool tls = false,
        bool byType = false,
        HttpProtocols protocols = HttpProtocols.Http2,
        string address = "127.0.0.1")
    {
        var service = new EchoService();
        var log = new ConcurrentQueue<string>();
        var certificate = tls ? CreateCertificate("localhost") : null;
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            // On a busy machine everybody is slow.
            (kestrel.Limits.MinRequestBodyDataRate, kestrel.Limits.MinResponseDataRate) = (null, null);
            kestrel.Listen(IPAddress.Parse(address), 0, listen =>
            {
                listen.Protocols = protocols;
                if (certificate is not null)
                {
                    listen.UseHttps(https =>
                    {
                        https.ServerCertificate = certificate;
                        https.ClientCertificateMode = ClientCertificateMode.AllowCertificate;
                        https.AllowAnyClientCertificate();
                    });
                }
            });
        });
        if (tls)
            builder.WebHost.UseKestrelHttpsConfiguration();
        builder.Logging.AddProvider(new ListLoggerProvider(log));
        builder.Services.AddGrpc(options ?? (_ => { }));
        builder.Services.AddSingleton(service);
        if (time is not null)
            builder.Services.AddSingleton(time);
        var app = builder.Build();
        var host = new EchoHost(app, service, certificate) { Log = log };
        app.Use(host.ServeAsync);
        app.UseRouting();
        if (byType)
            app.MapGrpcService<EchoService>();
        else
            app.MapGrpcService(Echo.BindService(service));
        app.MapPost("/plain/post", () => "plain");
        await app.StartAsync();
        return host;
    }

    public static X509Certificate2 CreateCertificate(string name)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(name);
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        return request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
    }

    public GrpcChannel CreateChannel(Action<GrpcChannelOptions>? configure = null, X509Certificate2? clientCertificate = null)
    {
        var handler = GrpcChannel.CreateDefaultHandler();
        if (_certificate is not null)
        {
            handler.SslOptions.RemoteCertificateValidationCallback = (_, presented, _, _) =>
                presented?.GetCertHashString() == _certificate.GetCertHashString();
            if (clientCertificate is not null)
                handler.SslOptions.ClientCertificates = [clientCertificate];
        }

        var options = new GrpcChannelOptions { HttpHandler = handler, DisposeHttpClient = true };
        configure?.Invoke(options);
        return GrpcChannel.ForAddress(Address, options);
    }

    public Echo.EchoClient CreateClient() => new(CreateChannel());

    public async ValueTask DisposeAsync()
    {
        Service.Release.TrySetResult();
        using var now = new CancellationTokenSource(TimeSpan.FromSeconds(2));
        await _app.StopAsync(now.Token);
        await _app.DisposeAsync();
        _certificate?.Dispose();
    }

    private async Task ServeAsync(HttpContext context, RequestDelegate next)
    {
        try
        {
            await next(context);
        }
        finally
        {
            _ended.TrySetResult();
        }
    }

    private sealed class ListLoggerProvider(ConcurrentQueue<string> lines) : ILoggerProvider, ILogger
    {
        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter) => lines.Enqueue($"{logLevel} {formatter(state, exception)} {exception}");

        public void Dispose()
        {
        }
    }
}
