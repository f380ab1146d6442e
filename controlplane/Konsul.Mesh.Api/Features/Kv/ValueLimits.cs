using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Model.Kv;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Api.Features.Kv;

/// <summary>The largest KV value and transaction that a server accepts, in bytes.</summary>
public sealed record ValueLimits(int Value = KvSizes.DefaultLimit, int Transaction = KvSizes.DefaultLimit)
{
    /// <summary>As in Consul, raising the limit of values raises that of transactions, with which Vault writes its values.</summary>
    public int TransactionBody => Math.Max(Value, Transaction);

    /// <exception cref="ApiException">413 for a write of global keys above the default limit.</exception>
    public static void CheckGlobal(ApiContext context, int bytes)
    {
        if (context.IsGlobal && bytes > KvSizes.DefaultLimit)
        {
            throw new ApiException(
                StatusCodes.Status413PayloadTooLarge,
                $"A write of global keys is limited to {KvSizes.DefaultLimit} bytes, because every datacenter must accept it");
        }
    }
}
