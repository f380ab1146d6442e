namespace Konsul.Mesh.Server.Configuration;

/// <summary>How a server logs in to Vault, in the terms of Consul's <c>auth_method</c>. Property names are stored.</summary>
internal sealed class VaultAuthMethod
{
    private const string ServiceAccountToken = "/var/run/secrets/kubernetes.io/serviceaccount/token";

    private static readonly string[] Types = ["approle", "cert", "jwt", "kubernetes", "ldap", "userpass"];

    private static readonly string[] UnsupportedParams =
        ["remove_jwt_after_reading", "remove_secret_id_file_after_reading", "secret_id_response_wrapping_path"];

    /// <summary>The parameters that name a file, and the field of the login request that the file supplies.</summary>
    private static readonly Dictionary<string, string> FileParams = new(StringComparer.Ordinal)
    {
        ["path"] = "jwt",
        ["token_path"] = "jwt",
        ["role_id_file_path"] = "role_id",
        ["secret_id_file_path"] = "secret_id",
    };

    public string Type { get; set; } = "";

    /// <summary>Empty means the name of the type.</summary>
    public string MountPath { get; set; } = "";

    public IReadOnlyDictionary<string, string> Params { get; set; } = new Dictionary<string, string>();

    public static bool IsMountPath(string path) => path.Trim('/').Split('/').All(segment => segment is not ("" or "." or ".."));

    /// <summary>The segments of the login's URL after /v1/.</summary>
    public IEnumerable<string> LoginPath()
    {
        var mount = MountPath.Length > 0 ? MountPath : Type;
        string[] path = ["auth", .. mount.Trim('/').Split('/'), "login"];
        return HasUserName() ? [.. path, Params["username"]] : path;
    }

    /// <summary>The fields of the login request that are given as they are.</summary>
    public IEnumerable<KeyValuePair<string, string>> LiteralFields() =>
        Params.Where(param => !FileParams.ContainsKey(param.Key) && !UnsupportedParams.Contains(param.Key));

    /// <summary>The files that supply the other fields, by the field's name.</summary>
    public Dictionary<string, string> CredentialFiles()
    {
        var files = new Dictionary<string, string>(StringComparer.Ordinal);
        if (Type == "kubernetes" && !Params.ContainsKey("jwt"))
            files["jwt"] = ServiceAccountToken;
        foreach (var (param, field) in FileParams)
        {
            if (Params.TryGetValue(param, out var path))
                files[field] = path;
        }

        return files;
    }

    public string? Validate()
    {
        if (!Types.Contains(Type))
            return $"the auth method must be one of {string.Join(", ", Types)}; for others, let Vault Agent write a token file";
        if (MountPath.Length > 0 && !IsMountPath(MountPath))
            return "the auth method's mount path is not a path such as kubernetes";
        if (HasUserName() && Params.GetValueOrDefault("username") is null or "" or "." or "..")
            return $"the auth method {Type} requires the parameter username";
        return UnsupportedParams.FirstOrDefault(param => Params.GetValueOrDefault(param) is not (null or "false")) is { } unsupported
            ? $"the auth method's parameter {unsupported} is not supported"
            : null;
    }

    private bool HasUserName() => Type is "ldap" or "userpass";
}
