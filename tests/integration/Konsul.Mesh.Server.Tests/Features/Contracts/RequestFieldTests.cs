using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Server.Features.ConfigEntries;
using Konsul.Mesh.Server.Features.Rehearsal;
using Konsul.Mesh.Server.Features.Rollouts;

namespace Konsul.Mesh.Server.Tests.Features.Contracts;

/// <summary>Clients write the records of the contract, and the server has readers of its own, whose errors name the field.</summary>
public sealed class RequestFieldTests
{
    [Fact]
    public void Readers_TakeExactlyTheFieldsOfTheirRecords()
    {
        AssertSameFields(MeshJson.Default.StartRolloutRequest, RolloutRequest.Shape);
        AssertSameFields(MeshJson.Default.CanarySettings, RolloutRequestJson.Default.CanaryRequest);
        AssertSameFields(MeshJson.Default.ApplyRequest, ConfigSetRequest.Shape);
        AssertSameFields(MeshJson.Default.RehearsalRequest, Proposal.Body.Shape);
    }

    private static void AssertSameFields(JsonTypeInfo record, JsonTypeInfo request) => Assert.Equal(
        record.Properties.Select(property => property.Name).Order(),
        request.Properties.Where(property => property.Set is not null).Select(property => property.Name).Order());
}
