using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Kv;
using Konsul.Mesh.Model.Versioning;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Api.Features.Kv;

/// <summary>The largest KV value and transaction that a server accepts, in bytes.</summary>
public sealed record ValueLimits(int Value = KvSizes.DefaultLimit, int Transaction = KvSizes.DefaultLimit)
{
    /// <summary>As in Consul, raising the limit of values raises that of transactions, with which Vault writes its values.</summary>
    public int TransactionBody => Math.Max(Value, Transaction);

    /// <summary>Holds back a write above the default limit where a server could not replicate it.</summary>
    /// <exception cref="ApiException">413 for a global key, and 503 while a server lacks the feature.</exception>
    public static Task AdmitAsync(ApiContext context, FeatureGate features, int bytes)
    {
        if (bytes <= KvSizes.DefaultLimit)
            return Task.CompletedTask;
        if (context.IsGlobal)
        {
            throw new ApiException(
                StatusCodes.Status413PayloadTooLarge,
                $"A write of global keys is limited to {KvSizes.DefaultLimit} bytes, because every datacenter must accept it");
        }

        return features.RequireAsync(ServerFeatures.LargeValues, context.Aborted);
    }
}
