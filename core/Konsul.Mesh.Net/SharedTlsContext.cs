using System.Net.Security;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Security.Cryptography;

namespace Konsul.Mesh.Net;

/// <summary>Lets the connections that present one certificate share an OpenSSL context (SSL_CTX), without session resumption.</summary>
/// <remarks>
/// SslStream creates a context per connection unless resumption is allowed. So this takes the context from SslStream's cache, turns its
/// sessions and tickets off as SslStream does for an uncached one, and only then sets AllowTlsResume. The lease keeps the cache from
/// replacing the context. A context holds no roots: every peer goes through the validation callback of its own connection.
/// These members are internal to .NET. Where they are missing, AllowTlsResume is false, and the first caller gets a warning.
/// </remarks>
public static unsafe class SharedTlsContext
{
    /// <summary>The start of the warning, which the name of the missing member follows.</summary>
    public const string FallbackWarning = "This runtime cannot share TLS contexts, so each handshake costs more CPU and memory";

    private const string Options = "System.Net.Security.SslAuthenticationOptions, System.Net.Security";
    private const string Context = "Microsoft.Win32.SafeHandles.SafeSslContextHandle, System.Net.Security";

    private static readonly nint SslCtxCtrl = FindSslFunction("SSL_CTX_ctrl");
    private static bool _isSupported = Platform.IsLinux;

    /// <param name="options">Must not change afterwards. ALPN is required: it is in the cache's key, and Kestrel would add it.</param>
    /// <param name="warn">Logs that the runtime lacks the internal members. It is called at most once in a process.</param>
    /// <returns>To be disposed once, after the handshake; null if the connection gets its own context.</returns>
    public static IDisposable? Lease(SslServerAuthenticationOptions options, Action<string>? warn = null)
    {
        var lease = options is { ServerCertificateContext: not null, ApplicationProtocols.Count: > 0, CipherSuitesPolicy: null }
            ? Lease(options, static (target, source) => UpdateOptions(target, source), warn)
            : null;
        options.AllowTlsResume = lease is not null;
        return lease;
    }

    /// <param name="options">Must not change afterwards.</param>
    /// <inheritdoc cref="Lease(SslServerAuthenticationOptions, Action{string})"/>
    public static IDisposable? Lease(SslClientAuthenticationOptions options, Action<string>? warn = null)
    {
        var lease = options is { ClientCertificateContext: not null, CipherSuitesPolicy: null }
            ? Lease(options, static (target, source) => UpdateOptions(target, source), warn)
            : null;
        options.AllowTlsResume = lease is not null;
        return lease;
    }

    private static IDisposable? Lease<T>(T options, Action<object, T> copy, Action<string>? warn)
    {
        if (!Volatile.Read(ref _isSupported))
            return null;
        try
        {
            var converted = CreateOptions();
            copy(converted, options);
            var context = GetOrCreateSslContextHandle(null, converted, allowCached: true, enableResume: true);
            _ = SslCtxSetCaching(null, context, mode: 0, cacheSize: -1, 0, default, null, null);
            ReleaseBuffersWhenIdle((SafeHandle)context);
            return (IDisposable)context;
        }
        catch (Exception e) when (e is MissingMemberException or TypeLoadException)
        {
            if (Interlocked.Exchange(ref _isSupported, false))
                warn?.Invoke($"{FallbackWarning}: {e.Message}");
            return null;
        }
    }

    /// <summary>Otherwise each connection keeps a record buffer of 16 KiB for either direction. .NET has no setting for it.</summary>
    private static void ReleaseBuffersWhenIdle(SafeHandle context)
    {
        const int SslCtrlMode = 33;
        const int SslModeReleaseBuffers = 0x10;
        if (SslCtxCtrl != 0)
        {
            var control = (delegate* unmanaged<nint, int, nint, nint, nint>)SslCtxCtrl;
            _ = control(context.DangerousGetHandle(), SslCtrlMode, SslModeReleaseBuffers, 0);
        }
    }

    /// <returns>0 unless the runtime uses OpenSSL 3.</returns>
    private static nint FindSslFunction(string name) =>
        Platform.IsLinux && SafeEvpPKeyHandle.OpenSslVersion >> 28 == 3 && NativeLibrary.TryLoad("libssl.so.3", out var library)
        && NativeLibrary.TryGetExport(library, name, out var address)
            ? address
            : 0;

    [UnsafeAccessor(UnsafeAccessorKind.Constructor)]
    [return: UnsafeAccessorType(Options)]
    private static extern object CreateOptions();

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern void UpdateOptions([UnsafeAccessorType(Options)] object target, SslServerAuthenticationOptions source);

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern void UpdateOptions([UnsafeAccessorType(Options)] object target, SslClientAuthenticationOptions source);

    [UnsafeAccessor(UnsafeAccessorKind.StaticMethod)]
    [return: UnsafeAccessorType(Context)]
    private static extern object GetOrCreateSslContextHandle(
        [UnsafeAccessorType("Interop+OpenSsl, System.Net.Security")] object? owner, [UnsafeAccessorType(Options)] object options,
        bool allowCached, bool enableResume);

    [UnsafeAccessor(UnsafeAccessorKind.StaticMethod)]
    private static extern int SslCtxSetCaching(
        [UnsafeAccessorType("Interop+Ssl, System.Net.Security")] object? owner, [UnsafeAccessorType(Context)] object context,
        int mode, int cacheSize, int contextIdLength, Span<byte> contextId,
        delegate* unmanaged<nint, nint, int> sessionAdded, delegate* unmanaged<nint, nint, void> sessionRemoved);
}
