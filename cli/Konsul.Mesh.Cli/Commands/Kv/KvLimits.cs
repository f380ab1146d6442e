using System.Text.Encodings.Web;
using System.Text.Json;

namespace Konsul.Mesh.Cli.Commands.Kv;

internal static class KvLimits
{
    /// <summary>The API's limit, in bytes.</summary>
    public const int MaxValue = 512 * 1024;

    /// <summary>Well below the server's limits of 128 operations and 512 KiB per transaction.</summary>
    public const int MaxOperations = 64;
    public const int MaxTransactionBytes = 400 * 1024;

    /// <summary>The default encoder writes each "+" of base64 as six bytes, which <see cref="OperationSize"/> does not count.</summary>
    public static readonly JsonSerializerOptions Json = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>The most bytes that one operation takes in a transaction.</summary>
    public static int OperationSize(string key, string base64) => base64.Length + (6 * key.Length) + 128;
}
