using Konsul.Mesh.Api.Http;

namespace Konsul.Mesh.Api.Features.Agent;

/// <summary>The release of Consul whose API is served. Clients ask for it before they use a newer feature.</summary>
public static class ConsulRelease
{
    public const string Version = "1.21.4";
    public const string BuildDate = "0001-01-01T00:00:00Z";

    /// <summary>The handler of <c>/v1/agent/version</c>.</summary>
    public static Task RespondAsync(ApiContext context) => context.JsonAsync(w =>
    {
        w.WriteStartObject();
        w.WriteString("SHA", "");
        w.WriteString("BuildDate", BuildDate);
        w.WriteString("HumanVersion", Version);
        w.WriteString("FIPS", "");
        w.WriteEndObject();
    });
}
