var builder = DistributedApplication.CreateBuilder(args);

var konsul = builder.AddKonsul();

var apiService = builder.AddProject<Projects.Starter_ApiService>("apiservice")
    .WithKonsul(konsul)
    .WithHttpHealthCheck("/health");

builder.AddProject<Projects.Starter_Web>("webfrontend")
    .WithKonsul(konsul)
    .WithExternalHttpEndpoints()
    .WithHttpHealthCheck("/health")
    .WithReference(apiService)
    .WaitFor(apiService);

builder.Build().Run();
