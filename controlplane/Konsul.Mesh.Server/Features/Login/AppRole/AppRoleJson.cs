using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Serialization;
using Konsul.Mesh.Server.Replication;

namespace Konsul.Mesh.Server.Features.Login.AppRole;

/// <summary>The records of AppRole. Keys and property names are part of the stored format.</summary>
[JsonSerializable(typeof(StoredRole))]
[JsonSerializable(typeof(StoredSecretId))]
[JsonSourceGenerationOptions(RespectNullableAnnotations = true)]
internal sealed partial class AppRoleJson : JsonSerializerContext
{
    /// <summary>By name.</summary>
    public static RecordStore<StoredRole> Roles => field ??= new("approle/roles/", Default.StoredRole);

    /// <summary>By role ID.</summary>
    public static RecordStore<string> RoleNames => field ??= new("approle/role-ids/", Default.String);

    /// <summary>By <see cref="SecretKey"/>.</summary>
    public static RecordStore<StoredSecretId> Secrets => field ??= new("approle/secret-ids/", Default.StoredSecretId);

    /// <summary>A secret ID has 122 random bits, so its hash needs no salt or stretching.</summary>
    public static string SecretKey(StoredRole role, string secretId) =>
        $"{role.RoleId}/{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(secretId)))}";
}
