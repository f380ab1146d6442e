namespace Konsul.Mesh.Transport.Buffers;

/// <summary>A kind of work that the <see cref="AdmissionQueue"/> admits.</summary>
public sealed class Work
{
    private const int KiB = 1024;

    private Work(int cost, Pressure waitsFrom) => (Cost, WaitsFrom) = (cost, waitsFrom);

    /// <summary>A request, or a TCP stream of a peer's link.</summary>
    public static Work Request { get; } = new(128 * KiB, Pressure.Queue) { IsRequest = true };

    /// <summary>Its data is already arriving and only forwarding frees it, so it waits only when nothing else is left.</summary>
    public static Work Upload { get; } = new(128 * KiB, Pressure.Reset) { IsRequest = true };

    /// <summary>The first bulk data of an idle TLS connection. It costs SslStream's buffers and their garbage.</summary>
    public static Work TlsTransfer { get; } = new(128 * KiB, Pressure.Refuse) { HasShortLead = true };

    /// <summary>The same for HTTP/2. It costs a frame and a window, and is still in its socket, so it can wait like a request.</summary>
    public static Work Http2Transfer { get; } = new(128 * KiB, Pressure.Queue) { HasShortLead = true };

    /// <summary>
    /// The app has no share of the connections to be held to, so its new ones also wait while the open ones are too many.
    /// </summary>
    public static Work AppConnection { get; } = new(64 * KiB, Pressure.Queue) { WaitsForConnections = true, HasTimeout = false };

    /// <summary>An ingress client's, without TLS.</summary>
    public static Work ClientConnection { get; } = new(64 * KiB, Pressure.Queue) { HasTimeout = false };

    /// <summary>A peer whose handshake timed out would fail all requests for its link, and those queue by themselves.</summary>
    public static Work PeerConnection { get; } = new(64 * KiB, Pressure.Refuse) { HasTimeout = false };

    /// <summary>A connection with TLS of its own. It may come to hold OpenSSL's state, records, and a full buffer or window.</summary>
    public static Work Handshake { get; } = new(384 * KiB, Pressure.Queue) { IsHandshake = true, HasTimeout = false };

    /// <summary>The same for a connection to a peer, whose client has been served and cannot be watched meanwhile.</summary>
    public static Work Dial { get; } = new(384 * KiB, Pressure.Queue) { IsHandshake = true, HasShortLead = true };

    /// <summary>
    /// A connection that waits for its client's first bytes. It is never admitted, but can lose its place like the others.
    /// </summary>
    public static Work Unheard { get; } = new(0, Pressure.None) { HasTimeout = false };

    /// <summary>The bytes that are set aside for it when it is admitted.</summary>
    internal int Cost { get; }

    internal Pressure WaitsFrom { get; }

    internal bool IsRequest { get; private init; }

    /// <summary>What is set aside for it delays only other handshakes, so silent clients cannot hold up open connections.</summary>
    internal bool IsHandshake { get; private init; }

    /// <summary>
    /// It stops counting against its flow long before its transfer ends. So it overtakes only if it waits alone, or it would take all room.
    /// </summary>
    internal bool HasShortLead { get; private init; }

    internal bool WaitsForConnections { get; private init; }

    internal bool HasTimeout { get; private init; } = true;
}
