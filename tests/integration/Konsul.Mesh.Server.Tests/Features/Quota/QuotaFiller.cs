using System.Net;
using Konsul.Mesh.Server.Tests.Functional;

namespace Konsul.Mesh.Server.Tests.Features.Quota;

internal static class QuotaFiller
{
    public static string Large { get; } = new('x', 100_000);

    public static Task<int> FillWithKeysAsync(TestServer server) => FillAsync(server, i => $"/v1/kv/app/{i}", _ => Large);

    /// <returns>How many records were accepted.</returns>
    public static async Task<int> FillAsync(TestServer server, Func<int, string> path, Func<int, string> body)
    {
        for (var i = 0; i < 1000; i++)
        {
            var reply = await server.PutAsync(path(i), body(i));
            if (reply.Status == HttpStatusCode.InsufficientStorage)
                return i;
            Assert.True(reply.Status == HttpStatusCode.OK, reply.Text);
        }

        throw new InvalidOperationException("The quota was never reached.");
    }
}
