namespace Konsul.Mesh.Settings.Tests.Vocabulary;

/// <summary>Where a setting is tried: one protocol, one caller and one destination.</summary>
[Flags]
internal enum Cell
{
    None = 0,
    Http1 = 1,
    Grpc = 2,
    Tcp = 4,
    Sidecar = 8,
    Ingress = 16,
    Local = 32,

    /// <summary>In dc2, behind the mesh gateways of both datacenters.</summary>
    Remote = 64,

    /// <summary>Behind a terminating gateway.</summary>
    External = 128,
    RemoteExternal = 256,

    /// <summary>With <see cref="Sidecar"/>: web has the .NET library in its place. It sends TCP to an upstream port.</summary>
    LibraryCaller = 512,

    /// <summary>With <see cref="Local"/> or <see cref="Remote"/>: the instances have the .NET library in place of sidecars.</summary>
    LibraryApp = 1024,
    AnyLibrary = LibraryCaller | LibraryApp,
    AnyRemote = Remote | RemoteExternal,
    AnyExternal = External | RemoteExternal,
    Everywhere = Http1 | Grpc | Tcp,
}
