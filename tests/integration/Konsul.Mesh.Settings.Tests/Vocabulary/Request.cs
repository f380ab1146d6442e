using System.Collections.Immutable;
using System.Security.Authentication;

namespace Konsul.Mesh.Settings.Tests.Vocabulary;

/// <summary>
/// A call from web to api, on a connection of its own and in the cell's protocol. <see cref="Expectations"/> turn it into a
/// <see cref="Step"/>. The target and the header values may contain variables.
/// </summary>
internal sealed record Request
{
    /// <summary>The variable for a call's number among its repetitions, from 0.</summary>
    public const string CallNumber = "$callNumber";

    // The request headers that tell the apps what to do.
    public const string FailHeader = "fail";
    public const string HangHeader = "hang";
    public const string HoldHeader = "hold";

    public string Target { get; private init; } = "/";

    /// <summary>Null for GET, or POST in a gRPC cell.</summary>
    public string? Method { get; private init; }

    public ImmutableList<(string Name, string Value)> Headers { get; private init; } = [];

    /// <summary>How often the call is made, one after the other.</summary>
    public int Count { get; private init; } = 1;

    public bool UsesSparePort { get; private init; }

    /// <summary>Null for no TLS, and <see cref="SslProtocols.None"/> for any version.</summary>
    public SslProtocols? Tls { get; private init; }

    public bool HasClientCertificate { get; private init; }

    public bool IsImpatient { get; private init; }

    public bool StaysOpen => Headers.Exists(header => header.Name == HoldHeader);

    public bool MayHang => Headers.Exists(header => header.Name == HangHeader);

    public static Request Call(string target = "/") => new() { Target = target };

    public static Request Calls(int count, string target = "/") => Call(target).Times(count);

    public Request Times(int count) => this with { Count = count };

    public Request WithMethod(string method) => this with { Method = method };

    public Request WithHeader(string name, string value) => this with { Headers = Headers.Add((name, value)) };

    public Request WithHost(string host) => WithHeader("host", host);

    /// <summary>Goes to the port <c>$sparePort</c>, and not to the caller's upstream or listener.</summary>
    public Request ToSparePort() => this with { UsesSparePort = true };

    public Request OverTls(SslProtocols version = SslProtocols.None) => this with { Tls = version };

    /// <summary>Over TLS, with the certificate of <c>$certFile</c>.</summary>
    public Request WithClientCertificate() => OverTls() with { HasClientCertificate = true };

    /// <summary>The caller gives up after a moment, so that a row can show a long delay.</summary>
    public Request GivingUpSoon() => this with { IsImpatient = true };

    /// <summary>The call stays open after its reply has begun, until the row ends.</summary>
    public Request HeldOpen() => WithHeader(HoldHeader, "1");

    /// <summary>That instance responds with 503 or UNAVAILABLE, or resets a TCP connection.</summary>
    public Request FailingAt(Instance instance) => WithHeader(FailHeader, instance.Id);

    /// <summary>The row's first request fails, whichever instance gets it.</summary>
    public Request FailingOnce() => WithHeader(FailHeader, "1");

    /// <summary>That instance never responds.</summary>
    public Request HangingAt(Instance instance) => WithHeader(HangHeader, instance.Id);

    /// <summary>The row's first request gets no response, whichever instance gets it.</summary>
    public Request HangingOnce() => WithHeader(HangHeader, "1");

    /// <summary>Makes the call <see cref="Count"/> times.</summary>
    public async Task<List<Reply>> SendAsync(IRunningMesh mesh)
    {
        var replies = new List<Reply>();
        for (var number = 0; number < Count; number++)
            replies.Add(await mesh.CallAsync(Numbered(number)));
        return replies;
    }

    public override string ToString()
    {
        string?[] parts =
        [
            Count > 1 ? $"{Count} times" : null, Method, Target, .. Headers.Select(header => $"{header.Name}={header.Value}"),
            UsesSparePort ? "to the spare port" : null, Tls is null ? null : $"over TLS ({Tls})", IsImpatient ? "giving up soon" : null,
            HasClientCertificate ? "with a client certificate" : null,
        ];
        return string.Join(' ', parts.OfType<string>());
    }

    private Request Numbered(int number)
    {
        return this with { Count = 1, Target = Fill(Target), Headers = Headers.ConvertAll(header => (header.Name, Fill(header.Value))) };

        string Fill(string text) => text.Replace(CallNumber, $"{number}", StringComparison.Ordinal);
    }
}
