namespace Konsul.Mesh.Ca;

/// <summary>The algorithm and size of a CA key, as in Consul's <c>PrivateKeyType</c> and <c>PrivateKeyBits</c>.</summary>
public readonly record struct KeySpec(string Type, int Bits)
{
    public const string Ec = "ec";
    public const string Rsa = "rsa";

    /// <summary>The supported keys, for error messages.</summary>
    public const string Supported = "\"ec\" with 256 or 384 bits, or \"rsa\" with 2048, 3072 or 4096 bits";

    public static KeySpec Default { get; } = DefaultFor(Ec);

    public bool IsSupported => this is (Ec, 256 or 384) or (Rsa, 2048 or 3072 or 4096);

    /// <summary>The smallest supported key of a type.</summary>
    public static KeySpec DefaultFor(string type) => new(type, type == Rsa ? 2048 : 256);

    public override string ToString() => $"{Type}-{Bits}";
}
