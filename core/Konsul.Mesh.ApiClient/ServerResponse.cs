using System.Globalization;
using System.Net;
using System.Text;
using Konsul.Mesh.Contracts.Errors;

namespace Konsul.Mesh.ApiClient;

/// <summary>A buffered response. It stays readable after its message is disposed.</summary>
public record ServerResponse(HttpResponseMessage Message, byte[] Body)
{
    public const string IndexHeader = "X-Consul-Index";

    public HttpStatusCode Status => Message.StatusCode;

    public bool IsSuccess => Message.IsSuccessStatusCode;

    public bool IsFound => Status != HttpStatusCode.NotFound;

    public string Text => Encoding.UTF8.GetString(Body).Trim();

    /// <summary>Why the request failed. It means nothing for a successful response.</summary>
    public ApiError Error => Header(ApiErrorHeaders.Code) is { } code
        ? new(code, Header(ApiErrorHeaders.Feature) ?? "")
        : ApiError.FromConsulText(Text);

    /// <summary>For the next blocking query; 0 without one.</summary>
    public ulong Index => ulong.TryParse(Header(IndexHeader), NumberStyles.None, CultureInfo.InvariantCulture, out var index) ? index : 0;

    public string? Header(string name) => Message.Headers.NonValidated.TryGetValues(name, out var values)
        || Message.Content.Headers.NonValidated.TryGetValues(name, out values) ? values.First() : null;
}
