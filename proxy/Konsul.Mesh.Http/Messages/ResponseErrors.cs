namespace Konsul.Mesh.Http.Messages;

/// <summary>Creates the exceptions for an invalid, oversized or truncated upstream response.</summary>
internal static class ResponseErrors
{
    public static HttpIOException Invalid(string reason) => new(HttpRequestError.InvalidResponse, reason);

    public static HttpIOException TooLarge(string what) => new(HttpRequestError.ConfigurationLimitExceeded, what);

    public static HttpIOException Truncated(Exception? inner = null) =>
        new(HttpRequestError.ResponseEnded, "The upstream closed the connection before the response was complete.", inner);
}
