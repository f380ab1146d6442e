using static Konsul.Mesh.Settings.Tests.Vocabulary.Outcome;

namespace Konsul.Mesh.Settings.Tests.Vocabulary;

/// <summary>What the replies to a call, or to its repetitions, must be. Each method returns the step that calls and checks.</summary>
internal static class Expectations
{
    /// <summary>The instance serves the call, and the reply has the other outcomes too.</summary>
    public static Step Reaches(this Request call, Instance instance, params Outcome[] also) => call.Gets([ServedBy(instance), .. also]);

    public static Step AllReach(this Request calls, Instance instance) => calls.AllGet(ServedBy(instance));

    /// <summary>The reply has all of the outcomes.</summary>
    public static Step Gets(this Request call, params Outcome[] outcomes) => call.AllGet(AllOf(outcomes));

    public static Step AllGet(this Request calls, Outcome outcome) =>
        calls.Expect($"{outcome}", replies => replies.TrueForAll(reply => outcome.Holds(reply)));

    /// <summary>One outcome for each call.</summary>
    public static Step GetInTurn(this Request calls, params Outcome[] outcomes) => calls.Expect(
        string.Join(", then ", outcomes.AsEnumerable()),
        replies => replies.Count == outcomes.Length && outcomes.Zip(replies).All(pair => pair.First.Holds(pair.Second)));

    public static Step LastGets(this Request calls, Outcome outcome) =>
        calls.Expect($"last {outcome}", replies => outcome.Holds(replies[^1]));

    /// <summary>Some reply has all of the outcomes.</summary>
    public static Step AtLeastOneGets(this Request calls, params Outcome[] outcomes) =>
        calls.Expect($"at least one {AllOf(outcomes)}", replies => replies.Any(AllOf(outcomes).Holds));

    public static Step GetExactly(this Request calls, int count, Outcome outcome, Outcome otherwise) =>
        calls.GetBetween(count, count, outcome, otherwise);

    /// <summary>From <paramref name="least"/> to <paramref name="most"/> replies have the outcome, in any order.</summary>
    public static Step GetBetween(this Request calls, int least, int most, Outcome outcome, Outcome otherwise) =>
        calls.Expect($"{least} to {most} {outcome}, otherwise {otherwise}", replies =>
        {
            var count = replies.Count(outcome.Holds);
            return count >= least && count <= most && replies.All(outcome.Or(otherwise).Holds);
        });

    /// <summary>The same instance serves every call, whichever it is.</summary>
    public static Step StickToOneInstance(this Request calls) => calls.Expect(
        "all served by one instance",
        replies => ServedByAnyInstance.Holds(replies[0]) && replies.TrueForAll(reply => reply.Result == replies[0].Result));

    /// <summary>Each of the two serves at least one call, and together they serve all.</summary>
    public static Step ReachBoth(this Request calls, Instance one, Instance other) =>
        calls.GetBetween(1, calls.Count - 1, ServedBy(one), otherwise: ServedBy(other));

    /// <summary>Either may come first.</summary>
    public static Step AlternateBetween(this Request calls, Instance one, Instance other) =>
        calls.Expect($"served by {one} and {other} in turn", replies =>
        {
            var areAllServed = replies.All(ServedBy(one).Or(ServedBy(other)).Holds);
            return areAllServed && replies.Zip(replies.Skip(1)).All(pair => pair.First.Result != pair.Second.Result);
        });

    /// <summary>For calls that only prepare a later step.</summary>
    public static Step WithAnyResult(this Request calls) => calls.Expect("any result", _ => true);

    /// <summary>Makes the calls before and after the removal. Only those that went to the removed instance may go elsewhere.</summary>
    public static Step KeepTheirInstancesAfterRemoving(this Request calls, Instance removed) =>
        new($"{calls}: unmoved by the removal of {removed}", async mesh =>
        {
            var before = await calls.SendAsync(mesh);
            await mesh.RemoveNodeAsync(removed.Id);
            var after = await calls.SendAsync(mesh);

            var areAllServed = before.Concat(after).All(ServedByAnyInstance.Holds) && !after.Any(ServedBy(removed).Holds);
            var areUnmoved = before.Zip(after).All(call => call.First.Result == removed.Id || call.First.Result == call.Second.Result);
            return areAllServed && areUnmoved ? null : $"{Describe(before)}, and then {Describe(after)}";
        });

    private static Step Expect(this Request calls, string expected, Func<List<Reply>, bool> holds) =>
        new($"{calls}: {expected}", async mesh =>
        {
            var replies = await calls.SendAsync(mesh);
            return holds(replies) ? null : Describe(replies);
        });

    private static string Describe(List<Reply> replies) =>
        replies is [var only] ? $"{only}" : string.Join(", ", replies.Select(reply => reply.Result));
}
