using System.Net;
using System.Text;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Keys;
using Konsul.Mesh.Server.Tests.Functional;

namespace Konsul.Mesh.Server.Tests.Features.Keys;

internal static class KeyTesting
{
    public const string Status = "/v1/connect/ca/kek";
    public const string Rotate = "/v1/connect/ca/kek/rotate";
    private const string Context = "test";

    public static string Lines(params KeyEncryptionKey[] keys) => string.Concat(keys.Select(k => Convert.ToBase64String(k.Bytes) + "\n"));

    public static ServerSettings WithCommand(this ServerSettings settings, string file) =>
        settings with { KekCommand = new KekCommandSettings(["cat", file], TimeSpan.FromMinutes(1)) };

    public static string KeyFile(this TestServer server) => server.DataDirectory + ".kek";

    public static Task<byte[]> EncryptAsync(this TestServer server, string text) =>
        server.Server.Cipher.EncryptAsync(Encoding.UTF8.GetBytes(text), Context, default).AsTask();

    public static string Decrypt(this TestServer server, byte[] value) =>
        Encoding.UTF8.GetString(server.Server.Cipher.Decrypt(value, Context));

    public static async Task<string> KeyIdAsync(this TestServer server) =>
        (await server.UntilAsync(Status, _ => true)).Json.GetProperty("KeyID").GetString()!;

    public static async Task<string> RotateAsync(this TestServer server) =>
        (await server.MustPutAsync(Rotate)).Json.GetProperty("KeyID").GetString()!;

    public static async Task<byte[]> SnapshotAsync(this TestServer server) => (await server.UntilAsync("/v1/snapshot", _ => true)).Body;

    public static async Task<(HttpStatusCode Status, string Text)> RestoreAsync(this TestServer server, byte[] snapshot)
    {
        using var body = new ByteArrayContent(snapshot);
        using var response = await server.Client.PutAsync(new Uri("/v1/snapshot", UriKind.Relative), body);
        return (response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    public static void AssertRefused(this Reply reply, int status, string text)
    {
        Assert.Contains(text, reply.Text, StringComparison.Ordinal);
        Assert.Equal(status, (int)reply.Status);
    }
}
