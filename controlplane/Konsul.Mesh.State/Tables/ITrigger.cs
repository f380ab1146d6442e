namespace Konsul.Mesh.State.Tables;

/// <summary>Implemented by a descriptor that reacts, within the same command, to a change in a table that it depends on.</summary>
internal interface ITrigger<TEvent>
    where TEvent : struct
{
    void On(StateDraft draft, TEvent change);
}
