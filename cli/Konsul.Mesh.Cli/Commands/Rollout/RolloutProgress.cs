using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Cli.Commands.Rollout;

/// <summary>Shows a rollout as it runs. A terminal gets one line per step, redrawn; a log gets a line every ten seconds.</summary>
internal sealed class RolloutProgress(Invocation run)
{
    private readonly bool _redraws = run.Environment.IsErrorTerminal && run.Environment.Variable("TERM") != "dumb" && !run.Settings.Verbose;
    private readonly HashSet<string> _shown = [];
    private (string Step, int Period) _last;
    private bool _isLineOpen;

    /// <summary>Shows the lines of the plan that are new. They are data in the table formats, and messages in the others.</summary>
    public void ShowPlan(RolloutView rollout, string diff = "")
    {
        var text = diff + TableView.PrintableLines(rollout.Plan.Where(_shown.Add));
        if (text.Length == 0)
            return;
        EndLine();
        if (run.Settings.Format is OutputFormat.Table or OutputFormat.Wide)
            Renderer.WriteText(run.Environment.Out, text);
        else
            Write(text);
    }

    public void Update(RolloutView rollout)
    {
        var now = (rollout.Step, (int)rollout.Report.ElapsedSeconds / 10);
        if (_redraws)
        {
            if (now.Step != _last.Step)
                EndLine();
            Write($"\r  {TableView.Printable(rollout.Progress)}\e[K");
            _isLineOpen = true;
        }
        else if (now != _last)
        {
            Say($"  {rollout.Progress}");
        }

        _last = now;
    }

    public void Say(string line)
    {
        EndLine();
        Write(TableView.PrintableLines(line.Split('\n')));
    }

    public void EndLine()
    {
        if (_isLineOpen)
            Write("\n");
        _isLineOpen = false;
    }

    private void Write(string text)
    {
        if (!run.Settings.Quiet)
            Renderer.WriteText(run.Environment.Error, Redactor.Redact(text));
    }
}
