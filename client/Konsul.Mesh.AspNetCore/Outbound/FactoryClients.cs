using System.Diagnostics.CodeAnalysis;
using Konsul.Mesh.AspNetCore.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Http;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>
/// Attaches every client of <c>IHttpClientFactory</c> to the mesh, after the app has configured it. The factory has two hooks for that, its
/// filters and its builder. Apps remove all filters to silence logs, and some replace the builder, so this class uses both.
/// </summary>
internal sealed class FactoryClients(MeshSwitch mesh, MeshHandlers handlers, GrpcClients grpc, IEnumerable<UnmeshedClient> unmeshed)
    : IHttpMessageHandlerBuilderFilter
{
    /// <summary>Whether the app has left one of the hooks in place.</summary>
    public static bool IsHooked(IServiceProvider services)
    {
        if (services.GetServices<IHttpMessageHandlerBuilderFilter>().OfType<FactoryClients>().Any())
        {
            return true;
        }

        // The app's builder may wrap the library's, which only the result shows.
        using var scope = services.CreateScope();
        var builder = scope.ServiceProvider.GetRequiredService<HttpMessageHandlerBuilder>();
        builder.Name = nameof(FactoryClients);
        using var chain = builder.Build();
        return HandlerChain.Contains<RoutingHandler>(chain);
    }

    public Action<HttpMessageHandlerBuilder> Configure(Action<HttpMessageHandlerBuilder> next) => builder =>
    {
        next(builder);
        Attach(builder);
    };

    public HttpMessageHandlerBuilder Decorate(HttpMessageHandlerBuilder inner) => new AttachingBuilder(inner, this);

    private void Attach(HttpMessageHandlerBuilder builder)
    {
        var isAttached = builder.AdditionalHandlers.Any(handler => handler is AttemptCounter);
        if (isAttached || unmeshed.Any(client => client.Name == builder.Name) || !mesh.IsOn)
        {
            return;
        }

        builder.AdditionalHandlers.Insert(0, new AttemptCounter());
        var primary = builder.PrimaryHandler;
        if (!grpc.CallsOutside(builder.Name ?? ""))
        {
            GrpcClients.DisableOwnConnections(primary);
        }

        var client = $"The HTTP client \"{builder.Name}\"";
        if (primary is DelegatingHandler)
        {
            builder.PrimaryHandler = handlers.Attach(primary, client);
        }
        else
        {
            // Other filters expect to find the app's own as the primary handler.
            builder.AdditionalHandlers.Add(handlers.CreateAbove(primary, client));
        }
    }

    private sealed class AttachingBuilder(HttpMessageHandlerBuilder inner, FactoryClients clients) : HttpMessageHandlerBuilder
    {
        [DisallowNull]
        public override string? Name
        {
            get => inner.Name;
            set => inner.Name = value;
        }

        public override HttpMessageHandler PrimaryHandler
        {
            get => inner.PrimaryHandler;
            set => inner.PrimaryHandler = value;
        }

        public override IList<DelegatingHandler> AdditionalHandlers => inner.AdditionalHandlers;

        public override IServiceProvider Services => inner.Services;

        public override HttpMessageHandler Build()
        {
            clients.Attach(inner);
            return inner.Build();
        }
    }
}
