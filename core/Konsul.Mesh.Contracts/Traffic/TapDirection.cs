namespace Konsul.Mesh.Contracts.Traffic;

/// <summary>Whether the tapped proxy received a request or sent it.</summary>
public static class TapDirection
{
    /// <summary>The tapped service received the request.</summary>
    public const string Inbound = "inbound";

    /// <summary>The tapped service sent the request.</summary>
    public const string Outbound = "outbound";
}
