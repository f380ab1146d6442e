namespace Konsul.Mesh.Model.Chains;

/// <summary>The request with which a browser asks whether it may send another one. A route with a CORS policy responds to it.</summary>
public static class CorsPreflight
{
    public static bool Matches(IRoutedRequest request) => request.Method == "OPTIONS"
        && request.HeaderValue("Origin") is not null
        && request.HeaderValue("Access-Control-Request-Method") is not null;
}
