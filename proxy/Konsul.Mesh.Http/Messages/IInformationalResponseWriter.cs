namespace Konsul.Mesh.Http.Messages;

/// <summary>Receives the 1xx responses of a request, such as 103 Early Hints.</summary>
public interface IInformationalResponseWriter
{
    ValueTask SendAsync(int status, IEnumerable<HeaderField> fields);
}
