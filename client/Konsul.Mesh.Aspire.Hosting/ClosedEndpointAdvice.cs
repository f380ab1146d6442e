using Aspire.Hosting.ApplicationModel;

namespace Konsul.Mesh.Aspire.Hosting;

/// <summary>
/// Names the cause when one of the app host's own clients fails on an endpoint that the mesh has closed. <c>WithHttpCommand</c> uses such a
/// client, and so does a test's <c>CreateHttpClient</c>.
/// </summary>
internal sealed class ClosedEndpointAdvice(KonsulResource konsul) : DelegatingHandler
{
    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        try
        {
            return await base.SendAsync(request, cancellationToken);
        }
        catch (HttpRequestException e) when (FindClosedProject(request.RequestUri) is { } project)
        {
            var advice = $"'{project.Name}' accepts calls only from its mesh. To call it from the app host, add WithExternalHttpEndpoints.";
            throw new HttpRequestException(e.HttpRequestError, $"{e.Message}. {advice}", e.InnerException);
        }
    }

    private IResource? FindClosedProject(Uri? target)
    {
        var projects = konsul.Members.Where(member => member.UsesLibrary);
        return projects.FirstOrDefault(project => project.MeshEndpoints.Any(IsClosedTarget))?.Resource;

        bool IsClosedTarget(EndpointAnnotation endpoint) =>
            endpoint is { IsExternal: false, AllocatedEndpoint: { } address }
            && target?.Port == address.Port
            && target.Host == address.Address;
    }
}
