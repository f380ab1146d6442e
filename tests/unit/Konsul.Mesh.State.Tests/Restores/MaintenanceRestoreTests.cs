using Konsul.Mesh.State.Kv;

namespace Konsul.Mesh.State.Tests.Restores;

public sealed class MaintenanceRestoreTests
{
    [Fact]
    public void Restore_KeepsTheMaintenanceOfAbsentInstances_AsItIs()
    {
        var (ended, begun) = ($"{RunningRecords.InstancesInMaintenance}n/ended", $"{RunningRecords.InstancesInMaintenance}n/begun");
        var mesh = RestoreScene.NewMesh();
        mesh.Set(ended, "reason");
        var snapshot = mesh.Save();
        mesh.Do(new KvDelete { Key = ended });
        mesh.Set(begun, "reason");

        mesh.Restore(snapshot);

        Assert.Null(mesh.View.Kv.Get(ended));
        Assert.NotNull(mesh.View.Kv.Get(begun));
    }
}
