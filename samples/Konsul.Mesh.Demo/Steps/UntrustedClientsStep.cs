namespace Konsul.Mesh.Demo.Steps;

internal sealed class UntrustedClientsStep : IDemoStep
{
    public string Title => "Authentication: plaintext, no certificate and an untrusted certificate are rejected";

    public async Task<IReadOnlyList<string>> RunAsync(DemoMesh mesh, CancellationToken cancellation)
    {
        var port = mesh.Sidecars["api-1"].Ports["inbound"];
        using var leaf = await MutualTlsStep.LeafAsync(mesh, "web", cancellation);
        using var forged = TlsProbe.Foreign(TlsProbe.SpiffeIdOf(leaf));

        var plain = await TlsProbe.DialPlainAsync(port);
        var missing = await TlsProbe.DialAsync(port, null);
        var foreign = await TlsProbe.DialAsync(port, forged);

        StepFailedException.Unless(!plain.Accepted, "a plaintext request got a response");
        StepFailedException.Unless(!missing.Accepted, $"without a certificate: {missing.Outcome}");
        StepFailedException.Unless(!foreign.Accepted, $"with an untrusted certificate: {foreign.Outcome}");
        return [$"plaintext: {plain.Outcome}", $"no certificate: {missing.Outcome}", $"self-signed certificate with web's SPIFFE ID: {foreign.Outcome}"];
    }
}
