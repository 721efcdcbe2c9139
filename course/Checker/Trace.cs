using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Checking;

/// <summary>Who did what, with the state after each step. It ends at the step that breaks a rule.</summary>
/// <param name="isEnabled">Only the run that is shown is traced; a seed replays it.</param>
internal sealed class Trace(Simulation world, Progress progress, bool isEnabled)
{
    private const int StepsMax = 2_000;
    private const string FaultNode = "fault";
    private readonly List<ReplayStep> _steps = [];

    public void Clear() => _steps.Clear();

    public void Fault(string text) => Add(FaultNode, text, isFault: true);

    public void Add(string node, string text, bool isFault = false)
    {
        progress.LastStep = text;
        var isRepeat = _steps.Count > 1 && _steps.TakeLast(2).All(step => step.Text == text);
        if (isEnabled && world.Failure is null && !isRepeat && !IsHousekeeping(text) && _steps.Count < StepsMax)
        {
            _steps.Add(world.Draw(node, text) with { IsFault = isFault });
        }
    }

    public Replay ToReplay(string title) => new(
        title,
        [
            .. _steps.SelectMany(s => s.States.Select(n => n.Node).Concat(s.InFlight.SelectMany(m => new[] { m.From, m.To })))
                .Prepend("client").Distinct(),
        ],
        _steps,
        world.Failure is { } failure ? new(_steps.Count - 1, failure.Rule, Rules.Texts[failure.Rule], failure.Explanation) : null);

    /// <summary>From chapter 6 on, the syncs and file creation of chapter 1's recovery would bury the steps that matter.</summary>
    private bool IsHousekeeping(string text) => world.Chapter.Number >= 6 && text.Split(' ') switch
    {
        ["syncs", "the", "directory"] => true,
        ["creates", var file] => char.IsDigit(file.LastOrDefault()),
        ["syncs", var file] => _steps.LastOrDefault()?.Text.StartsWith($"reads {file}:", StringComparison.Ordinal) == true,
        _ => false,
    };

    public IEnumerable<InFlight> InFlight() => world.Scheduler.Pending
        .Where(e => e.Link is not { } link || world.Chapter.Shown.Contains(link)).Select(e => e.Message).OfType<InFlight>();
}
