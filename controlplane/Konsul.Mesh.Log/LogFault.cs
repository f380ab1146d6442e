namespace Konsul.Mesh.Log;

/// <summary>Why a running log takes no writes. Each of these ends by itself when its cause does.</summary>
public enum LogFault
{
    None,

    DiskFull,

    /// <summary>A write to the disk has not ended for several seconds.</summary>
    DiskStalled,

    /// <summary>The disk works, but the state machine has applied nothing for several seconds.</summary>
    ApplyStalled,

    /// <summary>etcd, which holds the log, has raised its NOSPACE alarm.</summary>
    QuotaExceeded,
}
