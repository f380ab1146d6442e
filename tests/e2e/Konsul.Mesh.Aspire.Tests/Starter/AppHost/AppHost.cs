var builder = DistributedApplication.CreateBuilder(args);

var konsul = builder.AddKonsul();

var apiService = builder.AddDotnetProject("apiservice", "../ApiService/Starter.ApiService.csproj")
    .WithKonsul(konsul)
    .WithHttpHealthCheck("/health");

builder.AddDotnetProject("webfrontend", "../Web/Starter.Web.csproj")
    .WithKonsul(konsul)
    .WithExternalHttpEndpoints()
    .WithHttpHealthCheck("/health")
    .WithReference(apiService)
    .WaitFor(apiService);

builder.Build().Run();
