using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Net;
using StackExchange.Redis;

namespace Konsul.Mesh.Proxy.Core.Redis;

/// <summary>
/// Finds out why the client cannot connect. The client reports little more than "no connection is available", so this repeats its steps
/// on a connection of its own (TCP, TLS, AUTH, PING) and names the one that fails.
/// </summary>
internal static class RedisDiagnosis
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    /// <returns>One reason for each disconnected server; empty if there is none to give. Never throws.</returns>
    public static async Task<string> ExplainAsync(
        ConnectionMultiplexer connection, ConfigurationOptions options, TimeProvider time, CancellationToken cancellation)
    {
        using var deadline = new Deadline(Timeout, time, cancellation);

        // A cluster node that has met no other lists itself without a host.
        var down = connection.GetServers().Where(s => s is { IsConnected: false, EndPoint: not DnsEndPoint { Host: "" } });
        var reasons = await Task.WhenAll(down.Select(async server =>
            await ExplainAsync(server.EndPoint, options, deadline.Token) is { } reason
                ? $"{EndPointCollection.ToString(server.EndPoint)}: {reason}"
                : null));
        return string.Join("; ", reasons.OfType<string>().Order(StringComparer.Ordinal));
    }

    private static async Task<string?> ExplainAsync(EndPoint server, ConfigurationOptions options, CancellationToken cancellation)
    {
        var (step, hint) = ("connect", "");
        try
        {
            using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(server, cancellation);
            using var plain = new NetworkStream(socket);
            using var tls = options.Ssl ? new SslStream(plain) : null;
            if (tls is not null)
            {
                (step, hint) = ("TLS handshake", " (does this port use TLS?)");
                var host = server is DnsEndPoint name ? name.Host : ((IPEndPoint)server).Address.ToString();
                await tls.AuthenticateAsClientAsync(options.SslClientAuthenticationOptions!(host), cancellation);
            }

            // With TLS 1.3 the server rejects a missing client certificate only after the client's part of the handshake.
            step = "first command";
            hint = tls is null ? " (does the server require TLS?)" : " (does the server require a client certificate?)";
            var stream = tls ?? (Stream)plain;
            var login = options.User is { } user ? Command("AUTH", user, options.Password ?? "")
                : options.Password is { } password ? Command("AUTH", password)
                : "";
            await stream.WriteAsync(Encoding.UTF8.GetBytes(login + Command("PING")), cancellation);

            var buffer = new byte[512];
            var length = 0;
            while (length < buffer.Length && buffer.AsSpan(0, length).Count((byte)'\n') < (login.Length > 0 ? 2 : 1)
                && await stream.ReadAsync(buffer.AsMemory(length), cancellation) is > 0 and var read)
            {
                length += read;
            }

            var replies = Encoding.UTF8.GetString(buffer, 0, length).Split("\r\n", StringSplitOptions.RemoveEmptyEntries);
            return length == 0 ? $"the server closed the connection{hint}" : Explain(replies, options.Password);
        }
        catch (OperationCanceledException)
        {
            return $"{step} timed out{hint}";
        }
        catch (AuthenticationException e) when (e.GetBaseException() is AuthenticationException refusal)
        {
            return $"{step} failed: {refusal.Message.TrimEnd('.')}";
        }
        catch (Exception e) when (e is IOException or SocketException or AuthenticationException)
        {
            return $"{step} failed: {e.GetBaseException().Message.TrimEnd('.')}{hint}";
        }
    }

    private static string? Explain(string[] replies, string? password) => replies.FirstOrDefault(r => r[0] != '+') switch
    {
        null => null,

        // A server without the AUTH command echoes its arguments.
        ['-', .. var error] => "the server replied "
            + DisplayText.Of(password is null ? error : error.Replace($"'{password}'", Redactor.Mask, StringComparison.Ordinal), 200),
        _ => "the reply is not in the Redis protocol (does the server require TLS?)",
    };

    private static string Command(params string[] words) =>
        $"*{words.Length}\r\n{string.Concat(words.Select(w => $"${Encoding.UTF8.GetByteCount(w)}\r\n{w}\r\n"))}";
}
