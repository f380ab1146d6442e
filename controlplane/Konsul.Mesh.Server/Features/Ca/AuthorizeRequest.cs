using Konsul.Mesh.Api.Json;

namespace Konsul.Mesh.Server.Features.Ca;

internal sealed class AuthorizeRequest
{
    public string Target { get; private set; } = "";

    public string Namespace { get; private set; } = "";

    public string ClientCertUri { get; private set; } = "";

    public static JsonShape<AuthorizeRequest> Shape { get; } = new JsonShape<AuthorizeRequest>(() => new AuthorizeRequest())
        .Add("Target", static (ref r, d, p) => d.Target = JsonValues.String(ref r, p))
        .Add("ClientCertURI", static (ref r, d, p) => d.ClientCertUri = JsonValues.String(ref r, p), "client_cert_uri")
        .Add("ClientCertSerial", static (ref r, _, p) => JsonValues.String(ref r, p), "client_cert_serial")
        .Add("Namespace", static (ref r, d, p) => d.Namespace = JsonValues.String(ref r, p))
        .Ignore("Partition");
}
