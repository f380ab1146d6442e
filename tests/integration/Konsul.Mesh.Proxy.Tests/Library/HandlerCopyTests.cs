using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Linq.Expressions;
using System.Net;
using System.Net.Security;
using System.Reflection;
using Konsul.Mesh.AspNetCore.Outbound;

namespace Konsul.Mesh.Proxy.Tests.Library;

/// <summary>These fail when a newer runtime adds a setting that the copy lacks.</summary>
public sealed class HandlerCopyTests
{
    [Fact]
    public void Copy_OfASocketsHandler_HasEverySettingButTheConnectCallback()
    {
        using var own = new SocketsHttpHandler();
        var settings = SettingsOf<SocketsHttpHandler>().Where(setting => setting.Name != nameof(own.ConnectCallback)).ToList();
        settings.ForEach(setting => setting.SetValue(own, OtherThan(setting.GetValue(own), setting.PropertyType)));

        using var copy = HandlerCopy.Of(own, _ => null);

        Assert.All(settings, setting => Assert.Equal((setting.Name, setting.GetValue(own)), (setting.Name, setting.GetValue(copy))));
    }

    [Fact]
    public void Copy_OfAClassicHandler_HasEverySettingUnderItsOwnNameOrAnother()
    {
        // The first two are checked by IsPossible or have no effect, and the third sets Credentials. The others become SslOptions.
        string[] renamed =
        [
            "ClientCertificateOptions", "MaxRequestContentBufferSize", "UseDefaultCredentials",
            "CheckCertificateRevocationList", "ServerCertificateCustomValidationCallback", "SslProtocols",
        ];
        using var own = new HttpClientHandler();
        var settings = SettingsOf<HttpClientHandler>().ExceptBy(renamed, setting => setting.Name).ToList();
        settings.ForEach(setting => setting.SetValue(own, OtherThan(setting.GetValue(own), setting.PropertyType)));

        using var copy = HandlerCopy.Of(own, _ => null);

        Assert.All(settings, setting => Assert.Equal(
            (setting.Name, setting.GetValue(own)), (setting.Name, typeof(SocketsHttpHandler).GetProperty(setting.Name)?.GetValue(copy))));
    }

    private static IEnumerable<PropertyInfo> SettingsOf<T>() => typeof(T).GetProperties().Where(property => property.CanWrite);

    private static object OtherThan(object? value, Type type) => value switch
    {
        bool flag => !flag,
        int => 70_000,
        TimeSpan => TimeSpan.FromSeconds(7),
        DecompressionMethods => DecompressionMethods.All,
        HttpKeepAlivePingPolicy => HttpKeepAlivePingPolicy.WithActiveRequests,
        CookieContainer => new CookieContainer(),
        SslClientAuthenticationOptions => new SslClientAuthenticationOptions(),
        DistributedContextPropagator => DistributedContextPropagator.CreateNoOutputPropagator(),
        _ when type == typeof(IWebProxy) => new WebProxy(),
        _ when type == typeof(ICredentials) => new NetworkCredential(),
        _ when type == typeof(IMeterFactory) => new Meters(),
        _ when type.IsAssignableTo(typeof(Delegate)) => EmptyDelegate(type),
        _ => throw new NotSupportedException($"Add a value of the type {type}."),
    };

    private static Delegate EmptyDelegate(Type type)
    {
        var invoke = type.GetMethod("Invoke")!;
        var parameters = invoke.GetParameters().Select(parameter => Expression.Parameter(parameter.ParameterType));
        return Expression.Lambda(type, Expression.Default(invoke.ReturnType), parameters).Compile();
    }

    private sealed class Meters : IMeterFactory
    {
        public Meter Create(MeterOptions options) => new(options);

        public void Dispose()
        {
        }
    }
}
