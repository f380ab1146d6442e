namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>The verified claims as a header of the forwarded request.</summary>
public sealed record JwtForwarding
{
    /// <summary>Names the header that gets the token's payload, in base64url. A header of that name from the caller is removed.</summary>
    /// <field default="required"/>
    public string HeaderName { get; init => field = value ?? ""; } = "";

    /// <summary>Pads the payload with <c>=</c>, for decoders that need it.</summary>
    public bool PadForwardPayloadHeader { get; init; }
}
