using System.Text.Json;

namespace Konsul.Mesh.Jwt;

/// <summary>Reads the members of a JWKS's "keys" array one at a time. A whole document's index could be many times its size.</summary>
internal ref struct JwksMembers
{
    private readonly ReadOnlySpan<byte> _jwks;
    private Utf8JsonReader _keys;

    /// <exception cref="FormatException">The text is not JSON, or has no such array.</exception>
    public JwksMembers(ReadOnlySpan<byte> jwks)
    {
        _jwks = jwks;
        try
        {
            var reader = new Utf8JsonReader(jwks);
            while (reader.Read())
            {
                if (reader is { TokenType: JsonTokenType.PropertyName, CurrentDepth: 1 } && reader.ValueTextEquals("keys"u8))
                {
                    reader.Read();
                    _keys = reader;
                }
            }
        }
        catch (JsonException e)
        {
            throw new FormatException($"the JWKS is not valid JSON: {e.Message}", e);
        }

        if (_keys.TokenType != JsonTokenType.StartArray)
        {
            throw new FormatException("the JWKS has no \"keys\" array");
        }
    }

    /// <param name="member">Its JSON text.</param>
    /// <returns>False at the end of the array.</returns>
    public bool TryRead(out ReadOnlySpan<byte> member)
    {
        _keys.Read();
        var start = (int)_keys.TokenStartIndex;
        var isMember = _keys.TokenType != JsonTokenType.EndArray;
        _keys.Skip();
        member = _jwks[start..(int)_keys.BytesConsumed];
        return isMember;
    }
}
