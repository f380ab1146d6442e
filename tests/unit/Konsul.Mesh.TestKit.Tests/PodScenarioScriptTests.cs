namespace Konsul.Mesh.TestKit.Tests;

/// <summary>Which cluster eng/k8s/e2e.sh gives each scenario. Stand-ins note that they ran, and the one that FAIL names fails.</summary>
public sealed class PodScenarioScriptTests : IAsyncLifetime
{
    private const string Shared = "gateway guard comparison egress library helm";

    private readonly ScratchRepository _repository = new("eng/k8s/e2e.sh");

    public async ValueTask InitializeAsync()
    {
        _repository.Write("eng/k8s/tools.sh", "why_no_pods() { :; }; install_tools() { :; }; gateway_api_data() { :; }");
        _repository.Write("eng/images/common.sh", "host_arch=amd64; export_programs() { :; }");
        await _repository.WriteScriptAsync("note", "echo \"$1\" >>ran; [ \"$1\" != \"$FAIL\" ]");
        await _repository.WriteScriptAsync("eng/k8s/cluster.sh", """
            case $1 in
              up) mkdir "$2" && ./note up ;;
              down) rm -rf "$2" ;;
              run) ./note "$(basename "$3" -scenario.sh)${4:+:$4}" ;;
            esac
            """);
        await _repository.WriteScriptAsync("eng/k8s/compare.sh", "./note comparison");
        await _repository.WriteScriptAsync("eng/k8s/library/image.sh", "./note image");
        await _repository.WriteScriptAsync("eng/k8s/guard/images.sh", "");
        await _repository.WriteScriptAsync("eng/k8s/images.sh", "");
    }

    public ValueTask DisposeAsync()
    {
        _repository.Dispose();
        return ValueTask.CompletedTask;
    }

    [Theory]
    [InlineData(Shared, "up gateway image guard helm:install comparison egress library helm:--installed")]
    [InlineData("gateway", "up gateway")]
    [InlineData("guard", "up image guard")]
    [InlineData("library", "up helm:install image library")]
    [InlineData("tutorial guard", "up image guard up tutorial")]
    public async Task Run_OfSomeScenarios_StartsOnlyWhatTheyNeed(string only, string ran)
    {
        Assert.Equal((0, ran), await RunAsync(only, failing: ""));
    }

    [Theory]
    [InlineData("gateway", "up gateway up image guard helm:install comparison egress library helm:--installed")]
    [InlineData("guard", "up gateway image guard up helm:install comparison egress image library helm:--installed")]
    [InlineData("library", "up gateway image guard helm:install comparison egress library library:remove_apps helm:--installed")]
    public async Task Run_AfterAFailedScenario_RemovesItsRemainsAndRunsTheOthers(string failing, string ran)
    {
        Assert.Equal((1, ran), await RunAsync(Shared, failing));
    }

    private async Task<(int Code, string Ran)> RunAsync(string only, string failing)
    {
        var (code, _) = await _repository.TryRunAsync($"CLUSTER=local NO_BUILD=1 ONLY='{only}' FAIL={failing} eng/k8s/e2e.sh");
        return (code, await _repository.RunAsync("xargs <ran"));
    }
}
