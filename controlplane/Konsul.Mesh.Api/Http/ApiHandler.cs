namespace Konsul.Mesh.Api.Http;

public delegate Task ApiHandler(ApiContext context);
