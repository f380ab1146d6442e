namespace Konsul.Mesh.Cli.Api;

/// <summary>Names the address that a request was waiting for, since some commands talk to more than one.</summary>
internal sealed class RequestCanceledException(Uri address, OperationCanceledException cause)
    : OperationCanceledException(cause.Message, cause, cause.CancellationToken)
{
    public Uri Address => address;
}
