namespace Konsul.Mesh.Model.Intentions;

/// <summary>What a request has of one provider of tokens. The default is: nothing.</summary>
/// <param name="Token">Set when it was found good.</param>
/// <param name="IsThere">Whether there is one at all.</param>
public readonly record struct TokenReading(VerifiedJwt? Token, bool IsThere);
